package ops

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/internal/server/clients"
	"quoll/transport/metrics"
	"quoll/tree"
)

// A restarted server applies its log only when it joins a quorum, after the first measurement.
func TestSubtreesAreMeasuredWhenServingBegins(t *testing.T) {
	r := newRig(t, config.Config{DataDir: t.TempDir(), DataLogDir: t.TempDir()})
	r.views = new(clients.Views)
	r.grow(t, 1)
	empty := tree.New(tree.Options{})
	var serving atomic.Bool
	r.loop.Role = func() *Role { return &Role{Serving: serving.Load()} }
	r.loop.ReadTree = func(read func(*tree.Tree)) {
		if serving.Load() {
			read(r.tree)
		} else {
			read(empty)
		}
	}
	subtrees := func() int {
		all := *r.refreshed.Load()
		return len(all[slices.IndexFunc(all, func(m metrics.Metric) bool { return m.Name == "quoll_subtree_bytes" })].Samples)
	}
	synctest.Test(t, func(t *testing.T) {
		go r.refreshMetrics(t.Context())
		time.Sleep(time.Second)
		synctest.Wait()
		before := subtrees()
		serving.Store(true)
		time.Sleep(time.Second)
		synctest.Wait()
		require.Greater(t, subtrees(), before)
	})
}
