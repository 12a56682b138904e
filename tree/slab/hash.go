package slab

import "quoll/internal/mix"

// Spread turns a small number into a well-distributed seed offset.
func Spread(v uint64) uint64 { return mix.Spread(v) }

// Fold mixes v into h.
func Fold(h, v uint64) uint64 { return mix.Fold(h, v) }

// Hash returns the seeded hash of b.
func Hash(seed uint64, b []byte) uint64 { return mix.Hash(seed, b) }
