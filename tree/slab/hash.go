package slab

import (
	"encoding/binary"
	"math/bits"
)

// Digests are stored in snapshots and compared between servers, so these hashes must never change.

const multiplier uint64 = 0x9fb21c651e98df25

// Spread turns a small number into a well-distributed seed offset by multiplying it by an odd
// constant.
func Spread(v uint64) uint64 { return v * multiplier }

// Fold mixes v into h using both halves of a full 64x64-bit product.
func Fold(h, v uint64) uint64 {
	hi, lo := bits.Mul64(h^v, multiplier)
	return hi ^ lo ^ bits.RotateLeft64(h, 23)
}

// Hash returns the seeded hash of b. The seed enters both factors of every product, so an attacker
// who does not know it cannot choose bytes that make a product zero.
func Hash(seed uint64, b []byte) uint64 { return resume(seed^Spread(uint64(len(b))), seed, b) }

// CopyAndHash copies src to dst, which must be as long, and returns its Hash. Each step of a hash waits for
// the product of the previous one, so the copy is nearly free.
func CopyAndHash(seed uint64, dst, src []byte) uint64 {
	h, i := seed^Spread(uint64(len(src))), 0
	dst = dst[:len(src)]
	for ; i < len(src)-16; i += 16 {
		from, to := src[i:i+16:i+16], dst[i:i+16:i+16]
		v, w := binary.LittleEndian.Uint64(from), binary.LittleEndian.Uint64(from[8:])
		binary.LittleEndian.PutUint64(to, v)
		binary.LittleEndian.PutUint64(to[8:], w)
		h = foldWords(h, seed, v, w)
	}
	copy(dst[i:], src[i:])
	return resume(h, seed, src[i:])
}

// resume finishes a hash whose state is h and whose remaining input is b.
func resume(h, seed uint64, b []byte) uint64 {
	for ; len(b) > 16; b = b[16:] {
		h = foldWords(h, seed, binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:]))
	}
	switch n := len(b); {
	case n >= 8:
		h = foldWords(h, seed, binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[n-8:]))
	case n >= 4:
		h = foldWords(h, seed, uint64(binary.LittleEndian.Uint32(b)), uint64(binary.LittleEndian.Uint32(b[n-4:])))
	case n > 0:
		h = foldWords(h, seed, uint64(b[0])<<16|uint64(b[n/2])<<8|uint64(b[n-1]), uint64(n))
	}
	return Fold(h, seed)
}

func foldWords(h, seed, v, w uint64) uint64 {
	hi, lo := bits.Mul64(v^seed^multiplier, w^h)
	return hi ^ lo ^ bits.RotateLeft64(h, 31)
}
