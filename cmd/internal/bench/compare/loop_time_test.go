package compare

import (
	"testing"
	"time"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"
)

// A sample counts once if any of its frames is in the loop, even an inlined one.
func TestLoopShare(t *testing.T) {
	frame := func(functions ...string) *profile.Location {
		l := &profile.Location{}
		for _, name := range functions {
			l.Line = append(l.Line, profile.Line{Function: &profile.Function{Name: name}})
		}
		return l
	}
	sample := func(n int64, stack ...*profile.Location) *profile.Sample {
		return &profile.Sample{Value: []int64{n}, Location: stack}
	}
	loop, turn := loopFunctions[0], loopFunctions[2]
	p := &profile.Profile{Sample: []*profile.Sample{
		sample(5, frame("write")),
		sample(2, frame("apply"), frame(turn), frame(loop)),
		sample(1, frame("apply", turn, "requestTurn"), frame("read")),
	}}
	share, err := loopShare(p)
	require.NoError(t, err)
	require.InDelta(t, 3.0/8, share, 1e-9)

	p.Sample = p.Sample[:1]
	_, err = loopShare(p)
	require.ErrorContains(t, err, "no sample", "the functions were renamed")
}

// Only the time between the readings counts, and the JVM's own threads do not.
func TestBusiestThread(t *testing.T) {
	commit, syncer, collector := thread{1, "CommitProcessor"}, thread{2, "SyncThread:1"}, thread{3, "GC Thread#0"}
	name, used := busiestThread(
		map[thread]time.Duration{commit: 10, syncer: 100},
		map[thread]time.Duration{commit: 40, syncer: 120, collector: 90},
	)
	require.Equal(t, commit.name, name)
	require.EqualValues(t, 30, used)
}
