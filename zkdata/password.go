package zkdata

import "encoding/binary"

// Password returns the password of a session. ZooKeeper stores none: every server derives it from
// the session ID with Java's random number generator, which lets a client reconnect to any server.
func Password(session int64) [16]byte {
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
