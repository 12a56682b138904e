package tree

import (
	"encoding/binary"

	"quoll/transport/wire"
)

// TxnInfo holds the fields of a transaction that the server's metrics need.
type TxnInfo struct {
	TimeMs  int64  // Header.TimeMs
	Path    []byte // the znode's path (the first one in a multi); nil if there is none or it failed
	Expired bool   // the transaction closes an expired session
}

// InfoOf extracts a TxnInfo from an encoded transaction without decoding the rest. It accepts any
// input.
func InfoOf(txn []byte) (info TxnInfo) {
	const idAt, opAt, timeAt = 16, 28, 32
	if len(txn) < headerBytes+4 {
		return info
	}
	id, op := binary.BigEndian.Uint64(txn[idAt:]), wire.Op(int32(binary.BigEndian.Uint32(txn[opAt:])))
	info.TimeMs = int64(binary.BigEndian.Uint64(txn[timeAt:]))
	info.Expired = op == wire.OpCloseSession && id == 0
	record := txn[headerBytes+4:]
	if code := binary.BigEndian.Uint32(txn[headerBytes:]); code != 0 || op == wire.OpCreateSession || op == wire.OpCloseSession {
		return info
	}
	if op == wire.OpMulti {
		record = record[min(8, len(record)):] // the count, and the first op
	}
	if len(record) < 4 {
		return info
	}
	n, rest := binary.BigEndian.Uint32(record), record[4:]
	if uint64(n) <= uint64(len(rest)) && n > 0 && rest[0] == '/' {
		info.Path = rest[:n]
	}
	return info
}
