package tree

import "encoding/binary"

// DerivePassword returns the password that ZooKeeper gives a session: the output of Java's random
// number generator, seeded with the ID. It is not secret, since anyone can compute it from the ID.
func DerivePassword(session int64) [16]byte {
	const (
		secret     = 0xB3415C00
		multiplier = 0x5DEECE66D
		mask       = 1<<48 - 1
	)
	var p [16]byte
	state := (uint64(session) ^ secret ^ multiplier) & mask
	for i := 0; i < len(p); i += 4 {
		state = (state*multiplier + 0xB) & mask
		binary.LittleEndian.PutUint32(p[i:], uint32(state>>16))
	}
	return p
}
