package operator

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// commandBlocks returns the lines of a page's code blocks, by the heading above them.
func commandBlocks(t *testing.T, page string) map[string][]string {
	blocks, heading := map[string][]string{}, ""
	for line := range strings.Lines(page) {
		text := strings.TrimSpace(line)
		require.NotRegexp(t, "^(```|~~~)", text, "only indented blocks are run")
		switch {
		case strings.HasPrefix(line, "#"):
			heading = strings.TrimLeft(text, "# ")
		case text != "" && (strings.HasPrefix(line, "    ") || strings.HasPrefix(line, "\t")):
			blocks[heading] = append(blocks[heading], text)
		}
	}
	return blocks
}

// site is a lab whose hosts have the package installed.
type site struct {
	*lab
	acked []string
	// live: the procedure promises that clients are served throughout, so a write follows each line.
	live bool
}

var hostRange = regexp.MustCompile(`\b(zoo|stage)(\d)(?: to [a-z]+(\d))?`)

// named returns the hosts in a phrase such as "zoo1, zoo2 and zoo4" or "zoo1 to zoo3".
func (s *site) named(phrase string) (hosts []*host) {
	for _, m := range hostRange.FindAllStringSubmatch(phrase, -1) {
		for digit := m[2][0]; digit <= max(m[2], m[3])[0]; digit++ {
			hosts = append(hosts, s.installed(m[1]+string(digit), int(digit-'0')))
		}
	}
	require.NotEmpty(s.t, hosts, "no hosts in %q", phrase)
	return hosts
}

// installed returns a host, which starts out with the package's zoo.cfg.
func (s *site) installed(name string, id int) *host {
	if i := slices.IndexFunc(s.hosts, func(h *host) bool { return h.name == name }); i >= 0 {
		return s.hosts[i]
	}
	h := s.addHost(name, id)
	packaged, err := os.ReadFile("../../../packaging/zoo.cfg")
	require.NoError(s.t, err)
	h.write(zooCfg, h.localize(string(packaged))+"preAllocSize=16\n")
	return h
}

var hostPath = regexp.MustCompile(`([\s=])(/(?:etc|var|fast|mnt)/)`)

// localize moves the file paths in a text into the host's directory tree.
func (h *host) localize(text string) string {
	return hostPath.ReplaceAllString(text, "${1}"+h.path("")+"${2}")
}

// follow runs the lines of a procedure. A comment says on which hosts the lines after it run, or
// whose zoo.cfg they go into.
func (s *site) follow(lines []string) {
	for len(lines) > 0 {
		end := 1
		for end < len(lines) && !strings.HasPrefix(lines[end], "#") {
			end++
		}
		header, body := lines[0], lines[1:end]
		require.Regexp(s.t, `^# (On|zoo\.cfg on) `, header)
		for _, h := range s.named(header) {
			if strings.HasPrefix(header, "# zoo.cfg") {
				h.edit(body...)
				continue
			}
			for _, line := range body {
				s.execute(h, line)
				if time.Sleep(100 * time.Millisecond); s.live {
					s.write()
				}
			}
		}
		lines = lines[end:]
	}
}

// edit adds lines to zoo.cfg. Server lines among them replace the existing ones.
func (h *host) edit(lines ...string) {
	added, old := h.localize(strings.Join(lines, "\n")+"\n"), h.read(zooCfg)
	serverLine := regexp.MustCompile(`(?m)^server\..*\n`)
	if serverLine.MatchString(added) {
		old = serverLine.ReplaceAllString(old, "")
	}
	h.lab.notef("%v$ edit zoo.cfg: %v", h, lines)
	h.write(zooCfg, old+added)
}

var shellWord = regexp.MustCompile(`'[^']*'|\S+`)

func (s *site) execute(h *host, line string) {
	line, _, _ = strings.Cut(h.localize(line), " # ")
	words := shellWord.FindAllString(line, -1)
	for i := range words {
		words[i] = strings.Trim(words[i], "'")
	}
	switch words[0] {
	case "quoll":
		time.Sleep(time.Second) // an election may have just begun
		_, ok := h.quoll(words[1:]...)
		require.True(s.t, ok, "%v: %s", h, line)
	case "systemctl":
		s.systemctl(h, words[1:])
	case "sleep": // in simulated time
		wait, err := time.ParseDuration(words[1] + "s")
		require.NoError(s.t, err)
		time.Sleep(wait)
	case "chown": // the lab has one user
		require.DirExists(s.t, words[len(words)-1])
	case "scp": // OPTIONS HOST:DIRECTORY PARENT
		name, dir, _ := strings.Cut(words[2], ":")
		s.notef("%v$ %s", h, line)
		s.copyDir(filepath.Join(words[3], filepath.Base(dir)), s.named(name)[0].path(dir))
	default:
		require.NotRegexp(s.t, `\s/`, strings.ReplaceAll(line, h.path(""), "."), "a path outside the host")
		s.notef("%v$ %s", h, line)
		out, err := exec.CommandContext(s.t.Context(), "sh", "-ec", line).CombinedOutput()
		require.NoError(s.t, err, "%v: %s: %s", h, line, out)
	}
}

// procedureTimeout bounds each wait in a procedure, in simulated time.
const procedureTimeout = time.Minute

// systemctl acts as systemd does on the packaged unit, whose type is notify.
func (s *site) systemctl(h *host, args []string) {
	wait := !slices.Contains(args, "--no-block")
	switch command := strings.ReplaceAll(strings.Join(args, " "), " --no-block", ""); command {
	case "stop quoll", "disable --now quoll":
		h.stop()
		return
	case "restart quoll":
		h.stop()
	case "start quoll", "enable --now quoll":
	default:
		require.FailNow(s.t, "unknown command", "systemctl %s", command)
	}
	h.start()
	if wait {
		require.True(s.t, await(procedureTimeout, h.serving), "%v does not serve", h)
	}
}

// write requires some server to acknowledge a write.
func (s *site) write() {
	attempt := 0
	require.True(s.t, await(procedureTimeout, func() bool {
		return slices.ContainsFunc(s.hosts, func(h *host) bool {
			attempt++
			name := fmt.Sprintf("w%d-%d", len(s.acked), attempt)
			if h.create(name) != nil {
				return false
			}
			s.acked = append(s.acked, name)
			return true
		})
	}), "no server accepts a write")
}

// expect requires the hosts to be the voters, to have every acknowledged write, and to survive the
// failure of any one of them if they are three or more.
func (s *site) expect(voters string) (last *view) {
	hosts := s.named(voters)
	var want []string
	for _, h := range hosts {
		want = append(want, h.name)
	}
	for _, h := range hosts {
		require.True(s.t, await(procedureTimeout, func() bool {
			var err error
			last, err = h.view()
			return err == nil && slices.Equal(last.voters(), want)
		}), "%v does not serve with the voters %v", h, want)
		require.Empty(s.t, without(s.acked, last.names), "%v has lost writes", h)
	}
	for i, h := range hosts {
		if other := hosts[(i+1)%len(hosts)]; len(hosts) >= 3 {
			h.stop()
			require.True(s.t, await(procedureTimeout, func() bool { _, err := other.view(); return err == nil }), "no quorum without %v", h)
			s.systemctl(h, []string{"start", "quoll"})
		}
	}
	return last
}

// running starts an ensemble and writes to it.
func (s *site) running(voters, observers string, settings ...string) {
	hosts := s.named(voters)
	for _, h := range hosts {
		settings = append(settings, h.serverLine())
	}
	if observers != "" {
		for _, h := range s.named(observers) {
			settings, hosts = append(settings, h.serverLine()+":observer"), append(hosts, h)
		}
	}
	for _, h := range hosts {
		h.edit(settings...)
		h.writeID()
		h.start()
	}
	for _, h := range hosts {
		require.True(s.t, await(procedureTimeout, h.serving), "%v does not serve", h)
	}
	s.write()
	time.Sleep(time.Second) // every server has it
}

// destroy stops hosts and erases their disks.
func (s *site) destroy(hosts string) {
	for _, h := range s.named(hosts) {
		h.stop()
		h.erase(dataDir, logDir)
	}
}
