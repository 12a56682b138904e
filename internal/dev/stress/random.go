//go:build linux

package main

import (
	"context"
	"math/rand/v2"
	"time"
)

const largestValue = 1_000_000

// noise is the source of all values. Each is a random slice of it, so a byte from elsewhere stands
// out.
var noise = func() []byte {
	b := make([]byte, 4*largestValue)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // never fails
	return b
}()

func randomValue(random *rand.Rand, size int) []byte {
	at := random.IntN(len(noise) - size)
	return noise[at : at+size]
}

// randomSize favours the sizes at which the server takes another path: small, a TLS record, the
// largest.
func randomSize(random *rand.Rand) int {
	return oneOf(random, random.IntN(100), 16<<10-120+random.IntN(240), random.IntN(70_000),
		random.IntN(largestValue), largestValue-random.IntN(100))
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func between(random *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(random.Int64N(int64(most-least)))
}

// fork returns a source for another goroutine.
func fork(random *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(random.Uint64(), 0)) }

// sleep reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
