package steps

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClass(t *testing.T) {
	for file, want := range map[string]string{
		"log.1000000a1": "log.*", "snapshot.abc": "snapshot.*", "00a-01f.wal": "*-*.wal", "db": "db",
		"epoch.tmp": "epoch.tmp", "wal/7/index": "wal/*/index", "tmpq_xyzw_v": "tmp*", ".tmpAbCdEf": ".tmp*",
		"00000000-0000-0000-0000-000000000001/sm/snapshot.1_600.md5":   "*/sm/snapshot.*_*.md5",
		"tmp/snapshot_deadbeef-0a1b-4c2d-9e3f-a0b1c2d3e4f5/part-7-8-9": "tmp/snapshot_*/part-*",
	} {
		require.Equal(t, "fsync "+want, Classifier{}.Class(Step{Call: Fsync, File: file}))
	}
}

// saved returns the steps that replace a file with a temporary one.
func saved(temporary, name string) []Step {
	return []Step{{Call: Fsync, File: temporary}, {Call: Rename, File: temporary, To: name}}
}

func classes(c Classifier, trace []Step) (all []string) {
	for _, step := range trace {
		if class := c.Class(step); !slices.Contains(all, class) {
			all = append(all, class)
		}
	}
	return all
}

func TestRandomNamesAreOneStep(t *testing.T) {
	const common = "abcdefghijklmnopqrstuvwxyz0123456789"
	const python, libc = common + "_", common + "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	for _, scheme := range []struct {
		prefix, alphabet string
		length           int
		want             string
	}{
		{"tmp", python, 8, "tmp*"},
		{"db/state_", python, 8, "db/*"},
		{"state.", libc, 6, "state.*"},
	} {
		for seed := range uint64(50) {
			rnd := rand.New(rand.NewPCG(seed, 0))
			saves := func(name string, count int) (trace []Step) {
				for range count {
					temporary := scheme.prefix
					for range scheme.length {
						temporary += string(scheme.alphabet[rnd.IntN(len(scheme.alphabet))])
					}
					trace = append(trace, saved(temporary, name)...)
				}
				return trace
			}
			c := NewClassifier(saves("state", 60))
			rename := "rename " + scheme.want
			want := []string{"fsync " + scheme.want, rename + " to state", rename + " to vote"}
			require.Equal(t, want, classes(c, append(saves("state", 60), saves("vote", 1)...)), "seed %d", seed)
		}
	}
}

func TestFixedNamesStayApart(t *testing.T) {
	journal := Step{Call: Fsync, File: "journal"}
	trace := slices.Concat(
		saved("primary.new", "primary"), saved("primary.new", "primary"), saved("replica.new", "replica"),
		saved("xQwErTy", "state"), saved("xZuIoPl", "state"), []Step{journal, journal},
		[]Step{{Call: Delete, File: "log_00001"}, {Call: Delete, File: "log_00002"}},
	)
	require.Equal(t, []string{
		"fsync primary.new", "rename primary.new", "fsync replica.new", "rename replica.new",
		"fsync *", "rename * to state", "fsync journal", "delete log_*",
	}, classes(NewClassifier(trace), trace))
}
