package campaign

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/disk"
	"quoll/jepsen/nemesis"
)

// The verdict claims no more than the disks' caches have done.
func TestCacheCoverage(t *testing.T) {
	for _, c := range []struct {
		cache            diskCache
		tested, untested string
		caveat           bool
	}{
		{diskCache{unavailable: errors.New("it needs FUSE")}, `^\[\]$`, "never flushed.*because it needs FUSE", true},
		{diskCache{kind: disk.Lose}, "empties", "torn", false},
		{diskCache{kind: disk.Tear}, `tears and reorders[^]]*cache\]`, "torn appends", false},
		{diskCache{kind: disk.Tear, toreAppends: true}, "tears unsynced appends", `^\[\]$`, false},
	} {
		b := &execution{def: &definition{}, res: &Result{cache: c.cache, Faults: []nemesis.Fault{{Kind: powerLoss}}}}
		tested, untested := b.res.cacheCoverage()
		require.Regexp(t, c.tested, fmt.Sprint(tested))
		require.Regexp(t, c.untested, fmt.Sprint(untested))
		require.Empty(t, b.flushCaveat(), "no power loss was asked for")
		b.Nemesis = []string{Durability}
		require.Equal(t, c.caveat, b.flushCaveat() != "")
	}
}
