package explore

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// miscounts are the places where safety depends on a quorum. Each gets a variant that accepts two
// voters of five.
var miscounts = []struct{ name, profiles, file, prefix, counter, suffix string }{
	{"commit", "five-commit", "zab/leader_broadcast.go", "p.commit(Zxid(", "l.acks", ".quorum()"},
	{"commit at the follower", "five-commit", "zab/follower_commit.go", "", "p.Ensemble()", ".Quorum(pair)"},
	{"commit before a change", "five-shrink", "zab/leader_broadcast.go", "min(Zxid(", "l.acks", ".quorum()"},
	{"old voters", "five-shrink", "zab/quorum.go", "", "e.old", ".Quorum(s)"},
	{"new voters", "five-growth", "zab/quorum.go", "", "e.next", ".Quorum(s)"},
	{"promises", "five-epoch", "zab/promises.go", "", "p.Ensemble()", ".Elects(p.withoutOutdated(s))"},
	{"late promise", "five-promise", "zab/promises.go", "", "p.Ensemble()", ".Elects(pair)"},
	{"initial history", "five-epoch", "zab/leader_sync.go", "", "p.Ensemble()", ".Quorum(l.newAcks)"},
	{"echoes", "five-sync five-rejoin", "zab/barrier.go", "", "c.echoes", ".quorum()"},
	{"votes", "five-election", "election/quorum.go", "Leader) && ", "e.cfg.Ensemble", ".Elects(e.supporters)"},
}

// miscountSource joins package zab. The environment selects the variant, so that one build has all.
const miscountSource = `package zab

import "os"

var miscount = os.Getenv("MISCOUNT")

func (e *Ensemble) Miscount(name string) *Ensemble {
	if name == miscount && len(e.voters) == 5 && e.next == nil {
		return e.WithQuorumSizes(2, 2)
	}
	return e
}

func (t tally) Miscount(name string) *tally {
	t.ensemble = t.ensemble.Miscount(name)
	return &t
}
`

// buildMiscounts returns cmd/explore with the variants.
func buildMiscounts(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	files := map[string]string{"zab/miscount.go": miscountSource}
	for _, m := range miscounts {
		if files[m.file] == "" {
			text, failure := os.ReadFile(filepath.Join(root, m.file))
			require.NoError(t, failure)
			files[m.file] = string(text)
		}
		old := m.prefix + m.counter + m.suffix
		require.Equal(t, 1, strings.Count(files[m.file], old), "%s in %s", old, m.file)
		variant := m.prefix + m.counter + ".Miscount(" + strconv.Quote(m.name) + ")" + m.suffix
		files[m.file] = strings.Replace(files[m.file], old, variant, 1)
	}

	dir, replace := t.TempDir(), map[string]string{}
	for name, text := range files {
		copied := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		replace[filepath.Join(root, name)] = copied
		require.NoError(t, os.WriteFile(copied, []byte(text), 0o600))
	}
	overlay, program := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "explore.exe")
	text, _ := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, os.WriteFile(overlay, text, 0o600))
	build := exec.CommandContext(t.Context(), "go", "build", "-overlay", overlay, "-o", program, "quoll/cmd/explore")
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

// With three voters, any two are a quorum, so a rule that never counts would pass.
func TestQuickProfilesCatchMiscountedQuorums(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles a variant of the protocol")
	}
	program, profiles := buildMiscounts(t), Profiles()
	for _, m := range miscounts {
		t.Setenv("MISCOUNT", m.name)
		for name := range strings.FieldsSeq(m.profiles) {
			require.True(t, slices.ContainsFunc(profiles, func(p *Profile) bool { return p.Name == name && p.Quick }), name)
			out, _ := exec.CommandContext(t.Context(), program, name, "--out", t.TempDir()).CombinedOutput()
			require.Contains(t, string(out), "\nviolation: ", m.name)
		}
	}
}

func TestLastLinesStateCoverage(t *testing.T) {
	var out strings.Builder
	k := Command{Program: "explore", Profiles: []string{"five-commit", "four-voters"}, For: time.Hour, Memory: "off"}
	_, err := k.Execute(t.Context(), &out, &out)
	require.NoError(t, err)
	skipped := strconv.Itoa(len(Profiles()) - 2)
	require.Regexp(t, `searched 2 profiles, \d+ states; voters: 4, 5\nskipped `+skipped+` built-in .*\ncomplete`, out.String())
}
