package imagetest

import (
	"cmp"
	"maps"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// deployment is what a public compose file, manifest or test sets for its ZooKeeper containers.
// In its texts, {N} is a server's number, from 1, and {HOST} is HOST, or 0.0.0.0 on that host itself.
type deployment struct {
	name        string // the repository, or else what the file is for
	hosts       string // separated by spaces; by default one, named zookeeper
	hostNetwork bool
	env         []string
	volumes     string            // see service.mount
	files       map[string]string // the content, or @NAME for a file that quoll certs writes
	user        string
	script      string // replaces the entry point

	probe string // a shell command; by default the image's health check
	log   string // a pattern that standard output must match, instead

	port  string // for clients; by default 2181
	login bool   // clients must log in, as app with the password below
	tls   bool   // clients must present a certificate

	// Without one of these, the deployment works with the default image.
	needsRoot bool   // the default image refuses and names the target root, with which it works
	refusal   string // no server starts, and the log has this
	missing   string // the servers work, but the probe calls this program of the other image
	swarm     bool   // the health check must be disabled, because names resolve only once it has passed
}

const password = "placeholder-1"

func TestDeployments(t *testing.T) {
	standard := build(t, "")
	root := build(t, "root")
	t.Parallel()
	for name, all := range deployments {
		for _, d := range all {
			t.Run(name+"/"+d.name, func(t *testing.T) {
				t.Parallel()
				services := d.services(t, standard)
				if d.refusal != "" {
					services[0].refuses(d.refusal)
					return
				}
				if d.needsRoot {
					services[0].refuses("--target root", "user:", "fsGroup")
					for _, s := range services {
						s.image = root
					}
				}
				if d.swarm {
					alone := services[0].create()
					alone.await("echo ruok | nc localhost 2181 | grep imok")
					_, err := alone.exec("entrypoint health")
					require.Error(t, err, "it is healthy without its peers")
					alone.kill()
				}
				d.check(t, services)
			})
		}
	}
}

var placeholder = regexp.MustCompile(`\{[\w.+-]+\}`)

func (d *deployment) expand(text string, i int) string {
	return placeholder.ReplaceAllStringFunc(text, func(name string) string {
		switch name = name[1 : len(name)-1]; name {
		case "N":
			return strconv.Itoa(i + 1)
		case "N+1":
			return strconv.Itoa(i + 2)
		case d.hostNames()[i]:
			return "0.0.0.0"
		}
		return name
	})
}

func (d *deployment) hostNames() []string { return strings.Fields(cmp.Or(d.hosts, "zookeeper")) }

func (d *deployment) services(t *testing.T, im *image) (all []*service) {
	n := newNetwork(t, d.hostNetwork, d.hostNames()...)
	certificates := t.TempDir()
	storePassword := ""
	if d.tls {
		require.Zero(t, clitest.Invoke(t, "", append([]string{"certs", certificates}, d.hostNames()...)...).Code)
		storePassword = strings.TrimSpace(clitest.ReadFile(t, certificates, "password"))
	}
	for i, host := range d.hostNames() {
		s := newService(t, im, n, host).mount(strings.Fields(d.volumes)...)
		s.user = d.user
		for _, pair := range d.env {
			s.env = append(s.env, strings.ReplaceAll(d.expand(pair, i), "@password", storePassword))
		}
		if d.script != "" {
			s.command = []string{"bash", "-ec", d.script}
		}
		files := map[string]string{}
		if d.tls {
			files = map[string]string{"/ca.pem": "@ca.pem", "/client.pem": "@client.pem"}
		}
		maps.Copy(files, d.files)
		for inside, content := range files {
			text := []byte(content)
			if name, ok := strings.CutPrefix(content, "@"); ok {
				var err error
				text, err = os.ReadFile(certificates + "/" + name)
				require.NoError(t, err)
			}
			s.mountFile(inside, text)
		}
		all = append(all, s)
	}
	return all
}

// check verifies the outcome. Without a volume, a write can only survive a restart.
func (d *deployment) check(t *testing.T, services []*service) {
	var containers []*container
	for _, s := range services {
		containers = append(containers, s.create())
	}
	for i, c := range containers {
		d.awaitReady(c, i)
		require.Equal(t, len(containers) == 1, c.await("entrypoint health") == "standalone\n")
	}
	flags := d.clientFlags(0, true, true)
	containers[0].await("quoll get /kept" + flags + " || quoll create /kept hello" + flags)
	for i, c := range containers {
		require.Equal(t, "hello", strings.TrimSpace(c.await("quoll get /kept"+d.clientFlags(i, true, true))))
		d.checkProtected(t, c, i)
		require.NotContains(t, c.log(), password)
	}
	for _, c := range containers {
		c.kill()
	}
	for i, c := range containers {
		if d.volumes == "" {
			c.start()
		} else {
			containers[i] = services[i].create()
		}
	}
	for i, c := range containers {
		c.await("entrypoint health")
		c.await("quoll get /kept" + d.clientFlags(i, true, true))
	}
}

func (d *deployment) awaitReady(c *container, i int) {
	switch {
	case d.missing != "":
		out, err := c.exec(d.probe)
		require.Error(c.t, err)
		require.Contains(c.t, out, d.missing+": not found")
	case d.probe != "":
		c.await(d.expand(d.probe, i))
	case d.log != "":
		c.awaitLog(c.stdout, d.log)
	}
}

func (d *deployment) clientFlags(i int, login, certificate bool) string {
	flags := " --server localhost:" + d.expand(cmp.Or(d.port, "2181"), i)
	if d.login && login {
		flags += " --auth sasl:app:" + password
	}
	if d.tls {
		flags += " --tls-ca /ca.pem"
	}
	if d.tls && certificate {
		flags += " --tls-cert /client.pem"
	}
	return flags
}

// checkProtected tries to write without each credential that the deployment requires.
func (d *deployment) checkProtected(t *testing.T, c *container, i int) {
	denied := func(flags, why string) {
		out, err := c.exec("quoll create /intruder" + flags)
		require.Error(t, err, flags)
		require.Regexp(t, why, out)
	}
	if d.login {
		denied(d.clientFlags(i, false, true), "(?i)authenticat")
		denied(d.clientFlags(i, false, true)+" --auth sasl:app:wrong", "(?i)authenticat")
	}
	if d.tls {
		denied(d.clientFlags(i, true, false), "certificate")
	}
}
