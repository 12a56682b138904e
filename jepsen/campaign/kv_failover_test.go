package campaign

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/verdict"
)

func TestFailoverGap(t *testing.T) {
	for usual, limit := range map[time.Duration]time.Duration{time.Millisecond: failoverGap, time.Second: 3 * time.Second} {
		for _, gap := range []time.Duration{limit, limit + 1} {
			var f failoverKeys
			require.False(t, f.recordWrite("a", usual))
			require.Equal(t, gap > limit, f.recordWrite("a", usual+gap), gap)
		}
	}
}

func TestRecentFailoverKeysAreReadAgain(t *testing.T) {
	f, rnd := failoverKeys{writes: 1000}, rand.New(rand.NewPCG(1, 1))
	var keys []string
	for n := 1; n <= maxFailoverKeys+1; n++ {
		keys = append(keys, strconv.Itoa(n))
		require.True(t, f.recordWrite(keys[n-1], time.Duration(n)*time.Second))
		for server := range 2 {
			var read []string
			for key := f.unread(server, rnd); key != ""; key = f.unread(server, rnd) {
				read = append(read, key)
				f.recordRead(server, key)
			}
			require.ElementsMatch(t, keys[max(0, n-maxFailoverKeys):], read)
		}
	}
}

// diverged is a store whose terms last ten seconds, and end with a second's outage. The leader of
// term 3 lacks the first write of term 1.
type diverged struct {
	began time.Time

	mu                sync.Mutex
	data              map[string]string
	missing, previous string // that write's value, and the one that it replaced
}

func (d *diverged) apply(key, old, value string) (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	second, found := int(time.Since(d.began).Seconds()), d.data[key]
	switch term := second / 10; {
	case second%10 == 9:
		return "", errors.New("no leader")
	case value == "" && term == 3 && found == d.missing:
		return d.previous, nil
	case value != "" && (old == "" || old == found):
		d.data[key] = value
		if term == 1 && d.missing == "" {
			d.missing, d.previous = value, found
		}
	}
	return found, nil
}

func (d *diverged) Read(_ context.Context, key string) (string, error) { return d.apply(key, "", "") }

func (d *diverged) Write(_ context.Context, key, value string) error {
	_, err := d.apply(key, "", value)
	return err
}

func (d *diverged) CompareAndSwap(_ context.Context, key, old, value string) (bool, error) {
	found, err := d.apply(key, old, value)
	return found == old, err
}

func (*diverged) Close() error { return nil }

func TestDivergenceShowsUnderALaterLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, target := &diverged{began: time.Now(), data: map[string]string{}}, Running([]string{"a", "b"})
		target.Connect = func(context.Context, string) (Client, error) { return d, nil }
		res, err := Run(t.Context(), Options{Target: target, Clients: 6, Rate: 30, For: 42 * time.Second}, nil)
		require.NoError(t, err)
		require.Equal(t, verdict.Invalid, res.Verdict)
		require.Equal(t, linearName, res.Violations[0].Check)
	})
}
