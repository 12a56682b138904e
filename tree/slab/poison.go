package slab

import (
	"slices"

	"quoll/tree/poison"
)

// This file poisons the chunks of arenas. Only a build with the tag poison calls it.

// movedBytes bounds the work of a call of Poison. It covers all chunks of a small arena.
const movedBytes = 4 * arenaBytes

// Poison moves the next few chunks that no view shares, and overwrites their old memory. The owner
// of an Arena calls it, if poison.Enabled, where all slices of its blocks have become invalid.
func Poison(a *Arena) {
	for visited, moved := 0, 0; visited < len(a.chunks) && moved < movedBytes; visited++ {
		a.lastMoved = (a.lastMoved + 1) % len(a.chunks)
		if c := a.lastMoved; a.meta[c].stamp > a.gen.frozen {
			a.chunks[c] = poison.Move(a.chunks[c])
			moved += len(a.chunks[c])
		}
	}
}

// retiredChunk is a chunk that its Arena has replaced or freed. The views with a stamp in
// [from, to) share it.
type retiredChunk struct {
	bytes    []byte
	from, to uint32
}

// poisonRetired overwrites a chunk that its Arena has given up, as soon as no view shares it.
func (g *Generation) poisonRetired(chunk []byte, stamp uint32) {
	if stamp > g.frozen {
		poison.Fill(chunk)
		return
	}
	g.stillShared = append(g.stillShared, retiredChunk{bytes: chunk, from: stamp, to: g.now})
}

// poisonReleased overwrites the retired chunks whose last view has been released.
func (g *Generation) poisonReleased() {
	g.stillShared = slices.DeleteFunc(g.stillShared, func(c retiredChunk) bool {
		shared := slices.ContainsFunc(g.live, func(v liveView) bool { return c.from <= v.stamp && v.stamp < c.to })
		if !shared {
			poison.Fill(c.bytes)
		}
		return !shared
	})
}
