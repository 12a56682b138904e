//go:build poison

package slab

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const poisoned = "\xdb\xdb\xdb"

func store(a *Arena, size int, text string) Block {
	b := a.Alloc(size)
	copy(a.Edit(b, size), text)
	return b
}

func TestFreePoisonsTheBlock(t *testing.T) {
	for _, size := range []int{3, maxSmall + 1} {
		gen := NewGeneration()
		a := NewArena(&gen)
		b := store(&a, size, "old")
		stale := a.Bytes(b, 3)
		a.Free(b)
		require.Equal(t, poisoned, string(stale), size)
	}
}

func TestPoisonMovesOnlyUnsharedChunks(t *testing.T) {
	gen := NewGeneration()
	a := NewArena(&gen)
	b := store(&a, 3, "old")
	stale := a.Bytes(b, 3)

	stamp := gen.Freeze()
	Poison(&a)
	require.Equal(t, "old", string(stale))

	gen.Release(stamp)
	Poison(&a)
	require.Equal(t, poisoned, string(stale))
	require.Equal(t, "old", string(a.Bytes(b, 3)))
}

// A chunk is poisoned with its last view, whatever older and newer views remain.
func TestReleasePoisonsRetiredChunks(t *testing.T) {
	gen := NewGeneration()
	a := NewArena(&gen)
	gen.Freeze()
	b := store(&a, 3, "old")
	stale := a.Bytes(b, 3)
	first, second := gen.Freeze(), gen.Freeze()
	copy(a.Edit(b, 3), "new")
	gen.Freeze()

	gen.Release(second)
	require.Equal(t, "old", string(stale))
	gen.Release(first)
	require.Equal(t, poisoned, string(stale))
	require.Equal(t, "new", string(a.Bytes(b, 3)))
}
