package datacmd

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/tree"
)

// site is three machines on which the commands of docs/operate/BACKUP.md are typed.
type site struct {
	t        *testing.T
	top      string
	configs  []quoll.Config
	servers  []*quoll.Server
	admin    string
	sections map[string][]string // commands by heading; run removes them
	examples []string            // pairs: an example value in the manual, and the real one
}

// objectStore stands in for "aws s3 cp", and holds one object.
const objectStore = `#!/bin/sh
if [ "$3" = - ]; then cat >"$0.object"; else cat "$0.object"; fi
`

func newSite(t *testing.T) *site {
	s := &site{t: t, top: t.TempDir(), sections: map[string][]string{}, admin: "127.0.0.1:" + strconv.Itoa(clitest.FreePort(t))}
	var heading string
	for line := range strings.Lines(clitest.ReadFile(t, "../../../docs/operate", "BACKUP.md")) {
		if command, ok := strings.CutPrefix(line, "    "); ok {
			s.sections[heading] = append(s.sections[heading], strings.TrimSpace(command))
		} else if strings.HasPrefix(line, "#") {
			heading = strings.Trim(line, "# \n")
		}
	}
	s.configs = clitest.Ensemble(t, 3, s.top)
	s.configs[0].AdminAddress = s.admin
	for i := range s.configs {
		cfg := &s.configs[i]
		cfg.DataLogDir, cfg.PreAllocSize, cfg.SuperDigest = cfg.DataDir+"-log", 64<<10, tree.GenerateDigest("", "super:PASSWORD")
		s.write(fmt.Sprintf("quoll%d.cfg", i), "dataDir="+cfg.DataDir+"\ndataLogDir="+cfg.DataLogDir+"\n")
		s.write(fmt.Sprintf("zookeeper%d.cfg", i), fmt.Sprintf("dataDir=%s\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n", zooKeeper(t)))
	}
	self, err := os.Executable()
	require.NoError(t, err)
	require.NoError(t, os.Symlink(self, filepath.Join(s.top, "quoll")))
	require.NoError(t, os.WriteFile(filepath.Join(s.top, "aws"), []byte(objectStore), 0o700))
	require.NoError(t, os.Mkdir(filepath.Join(s.top, "backup"), 0o700))
	return s
}

func (s *site) write(name, text string) {
	require.NoError(s.t, os.WriteFile(filepath.Join(s.top, name), []byte(text), 0o600))
}

func (s *site) shell() *clitest.Shell {
	return &clitest.Shell{T: s.t, Server: s.servers[0].ClientAddr()}
}

// run types the commands of a section, and returns their output.
func (s *site) run(heading string) (out string) {
	require.NotEmpty(s.t, s.sections[heading], heading)
	for _, line := range s.sections[heading] {
		command, comment, _ := strings.Cut(line, "  # ")
		switch command = strings.TrimSpace(command); command {
		case "systemctl stop quoll":
			s.stop()
		case "systemctl start --no-block quoll":
			s.servers = clitest.RunServers(s.t, s.configs)
		default:
			for i := range s.configs {
				if i == 0 || comment == "on every server" {
					out += s.typeOn(i, strings.TrimPrefix(command, "0 3 * * * root "))
				}
			}
		}
	}
	delete(s.sections, heading)
	return out
}

func (s *site) stop() {
	for _, server := range s.servers {
		require.NoError(s.t, server.Shutdown(s.t.Context()))
	}
	s.servers = nil
}

// typeOn runs a command line on one machine, with this test's paths and addresses in it.
func (s *site) typeOn(i int, command string) string {
	pairs := append([]string{
		"/etc/quoll/zoo.cfg", fmt.Sprintf("%s/quoll%d.cfg", s.top, i), "/etc/zookeeper/zoo.cfg", fmt.Sprintf("%s/zookeeper%d.cfg", s.top, i),
	}, s.examples...)
	pairs = append(pairs, "/backup", s.top+"/backup", "/var/lib", s.top, "zoo1:8080", s.admin)
	for n, server := range s.servers {
		pairs = append(pairs, fmt.Sprintf("zoo%d:2181", n+1), server.ClientAddr())
	}
	command = strings.NewReplacer(pairs...).Replace(command)
	if args := strings.Fields(command); args[1] == "archive" && args[2] != "--once" { // a service
		ctx, cancel := context.WithCancel(s.t.Context())
		out, code := make(clitest.SignalWriter, 1), make(chan int)
		go func() { code <- clitest.Run(args[1:], &cli.Console{Ctx: ctx, Out: out, Err: out}) }()
		first := <-out
		cancel()
		require.Zero(s.t, <-code)
		return first
	}
	cmd := exec.CommandContext(s.t.Context(), "bash", "-o", "pipefail", "-c", command)
	cmd.Env = append(os.Environ(), clitest.AsCommand+"=1", "PATH="+s.top+":"+os.Getenv("PATH"), "no_proxy=*")
	out, err := cmd.CombinedOutput()
	require.NoError(s.t, err, "%s\n%s", command, out)
	return string(out)
}

// Every command in docs/operate/BACKUP.md runs as written, and does what the page says.
func TestManual(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a process per command")
	}
	for _, tool := range []string{"bash", "curl", "gzip", "find"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	s := newSite(t)
	require.Contains(t, s.run("Import ZooKeeper's data"), "voters      server.1 server.2 server.3;")
	znodes := strings.Count(clitest.ReadFile(t, realData, "shown"), "\n") - 1
	require.Equal(t, fmt.Sprintln(znodes), s.shell().Must("count /"))
	s.write("backup/zookeeper.snapshot", clitest.ReadFile(t, realData, "snapshot.6.gz"))
	require.Contains(t, s.run("From a single snapshot"), "no log was read")

	s.shell().Must("create /app good")
	awaitLogged(t, s.servers[0])
	var created change
	require.NoError(t, json.Unmarshal([]byte(must(t, "inspect", s.configs[0].DataDir, "--path", "/app", "--json")), &created))
	require.Contains(t, s.run("Back up"), "written and verified")
	backups, err := filepath.Glob(s.top + "/backup/snapshot.*")
	require.NoError(t, err)
	at, err := time.Parse(time.RFC3339, created.Time)
	require.NoError(t, err)
	s.examples = []string{
		"/backup/snapshot.0000010000000072", backups[len(backups)-1], "0x10000000058", created.Zxid, "0x15c9e41b7d2f60a", created.Session,
		"2026-01-31 12:00:00 UTC", at.Format("2006-01-02 15:04:05.000 MST"),
	}

	s.run("Export to ZooKeeper")
	require.Equal(t, "good", must(t, "inspect", s.top+"/zookeeper", "--log-dir", s.top+"/zookeeper", "--path", "/app", "--data"))

	s.shell().Must("delete /app")
	awaitLogged(t, s.servers[0])
	require.Contains(t, s.run("Archive the log"), "run.000001")
	require.True(t, strings.HasSuffix(s.run("Inspect data"), "\ngood"))
	require.Contains(t, s.run("Point-in-time recovery"), "delete /app")
	require.Equal(t, "good", must(t, "inspect", s.top+"/backup/before-the-accident", "--path", "/app", "--data"))

	for _, heading := range []string{"Restore a subtree", "Restore while the ensemble runs", "Restore an ensemble"} {
		s.run(heading)
		s.shell().Must("sync /")
		require.Equal(t, "good", s.shell().Must("get /app"), heading)
		s.shell().Must("delete /app")
	}
	require.Empty(t, s.sections, "these procedures are not tested")
}
