package replica

import (
	"crypto/sha256"
	"encoding/binary"

	"quoll/zab"
)

// A session ID consists of a prefix of 8 bits, localSessionBit, and a random number of 55 bits. IDs
// that a leader of v0.11.0 or ZooKeeper has assigned differ, so nothing may interpret the number.

// localSessionBit is set in the IDs of local sessions, and stays set after an upgrade.
const localSessionBit = zab.SessionID(1) << 55

// readOnlySessionPrefix is the top byte of read-only session IDs. No regular session uses it (see
// sessionPrefix).
const readOnlySessionPrefix = zab.SessionID(-1) << 56

// sessionPrefix returns the ID prefix of the sessions that a server creates. As in ZooKeeper, it is
// the low byte of the server's number. The prefix 0xff marks TTL znodes, so those servers use 0xfe
// instead.
func sessionPrefix(origin zab.ServerID) zab.SessionID {
	return zab.SessionID(min(origin.Number()&0xff, 0xfe) << 56)
}

// sessionNumber returns the number of a new session. The core has no source of randomness, but
// secret contains the random password of the session's first connection, even if the session gets a
// derived one. The hash keeps that password private. serial tells equal secrets apart.
func sessionNumber(secret []byte, serial uint64) zab.SessionID {
	var buffer [64]byte
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(buffer[:0], serial), secret...))
	return zab.SessionID(binary.BigEndian.Uint64(sum[:])) & (localSessionBit - 1)
}

// isLocal reports whether a session was created as a local session.
func isLocal(id zab.SessionID) bool {
	return id&localSessionBit != 0 && id>>56 != readOnlySessionPrefix>>56
}
