package campaign

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"text/template"
	"time"

	"quoll/internal/platform"
	"quoll/jepsen/cluster"
	"quoll/jepsen/disk"
)

// variables are what the templates of a target file can use.
type variables struct {
	cluster.Node
	Binary    string
	TargetDir string // the directory of the target file
	SnapCount int    // see snapCount; 0 if Target.Extra sets it
}

const variableNames = ".ID .Host .ClientPort .PeerPort .ElectionPort .AdminPort (these also in range .Servers), " +
	".Servers .Dir .DataDir .Binary .TargetDir .SnapCount .KeyStore .TrustStore"

func (v *variables) expand(t *template.Template) (string, error) {
	var b strings.Builder
	err := t.Execute(&b, v)
	return b.String(), err
}

var shellWord = regexp.MustCompile(`^[\w./-]*$`)

func shellQuote(word string) string {
	if shellWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// script expands a shell command. Paths are quoted, so that they may contain any character.
func (v *variables) script(t *template.Template) (string, error) {
	q := *v
	for _, path := range []*string{&q.Dir, &q.DataDir, &q.Binary, &q.TargetDir, &q.KeyStore, &q.TrustStore} {
		*path = shellQuote(*path)
	}
	return q.expand(t)
}

// run runs a command in the server's directory and returns its output.
func (v *variables) run(ctx context.Context, t *template.Template) ([]byte, error) {
	script, err := v.script(t)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", script)
	cmd.Dir, cmd.WaitDelay = v.Dir, time.Second
	cmd.SysProcAttr = platform.ProcessGroup(true)
	cmd.Cancel = func() error { return platform.SignalGroup(cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%q: %w: %.500s", script, cmp.Or(ctx.Err(), err), bytes.TrimSpace(out))
	}
	return out, err
}

// snapCount picks the number of transactions between snapshots. It is so small that even a short
// run writes, purges and transfers snapshots.
func snapCount(seed uint64) int {
	const least, most = 100, 2000
	return least + rand.New(rand.NewPCG(seed, 0x54a9)).IntN(most-least+1)
}

// launcher is the cluster.Launcher for a target's definition.
type launcher struct {
	target    *Target
	def       *definition
	snapCount int
	started   map[int]bool // by server ID
	disks     []*disk.Disk
	serves    func(context.Context, *variables) error // the default readiness probe
}

func newLauncher(t *Target, seed uint64) *launcher {
	l := &launcher{target: t, def: t.definition(), started: map[int]bool{}}
	l.serves = func(ctx context.Context, v *variables) error { return t.serves(ctx, v.clientAddress()) }
	if !slices.ContainsFunc(t.Extra, func(line string) bool { return strings.HasPrefix(line, "snapCount=") }) {
		l.snapCount = snapCount(seed)
	}
	return l
}

func (l *launcher) variables(n *cluster.Node) *variables {
	return &variables{Node: *n, Binary: l.def.binary, TargetDir: l.def.dir, SnapCount: l.snapCount}
}

const zooCfg = "zoo.cfg"

// Prepare implements cluster.Launcher.
func (l *launcher) Prepare(n *cluster.Node) ([]string, error) {
	v, first := l.variables(n), !l.started[n.ID]
	l.started[n.ID] = true
	changed := first
	for name, t := range l.def.files {
		path := filepath.Join(n.Dir, name)
		if _, err := os.Stat(path); !first && !errors.Is(err, fs.ErrNotExist) {
			continue // servers may rewrite their configuration
		}
		changed = true
		text, err := v.expand(t)
		if name == zooCfg && len(l.target.Extra) > 0 {
			text += "\n" + strings.Join(l.target.Extra, "\n") + "\n"
		}
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o750))
		if err == nil {
			err = os.WriteFile(path, []byte(text), 0o600)
		}
		if err != nil {
			return nil, fmt.Errorf("write %s: %w", name, err)
		}
	}
	if first && l.def.init != nil {
		ctx, cancel := context.WithTimeout(context.Background(), l.def.startTimeout)
		defer cancel()
		if _, err := v.run(ctx, l.def.init); err != nil {
			return nil, fmt.Errorf("init: %w", err)
		}
	}
	if changed && l.disks != nil && n.ID <= len(l.disks) { // a power loss must not undo the installation
		if err := l.disks[n.ID-1].Sync(); err != nil {
			return nil, err
		}
	}
	return l.command(n)
}

// command returns the command line that starts a server.
func (l *launcher) command(n *cluster.Node) ([]string, error) {
	if l.target.Command != nil {
		return l.target.Command(filepath.Join(n.Dir, zooCfg)), nil
	}
	script, err := l.variables(n).script(l.def.start)
	return []string{"sh", "-c", script}, err
}

// Ready implements cluster.Launcher.
func (l *launcher) Ready(ctx context.Context, n *cluster.Node) (err error) {
	if v := l.variables(n); l.def.ready != nil {
		err = l.def.ready.run(ctx, v)
	} else {
		err = l.serves(ctx, v)
	}
	if err != nil {
		return fmt.Errorf("readiness probe: %w", err)
	}
	return nil
}

// Leads implements cluster.Launcher.
func (l *launcher) Leads(ctx context.Context, n *cluster.Node) bool {
	return l.def.leader != nil && l.def.leader.run(ctx, l.variables(n)) == nil
}
