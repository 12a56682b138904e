package zab

import "strconv"

// Epoch numbers the terms of successive leaders. It fits in EpochBits, and is 0 before the first
// leader.
type Epoch uint32

// Zxid identifies and orders a transaction. The high bits are the epoch of the leader that proposed
// it, and the low bits are its position in that epoch. Clients see an opaque, increasing 64-bit
// number.
//
//	63        40 39                          0
//	+-----------+----------------------------+
//	|   epoch   |          counter           |
//	+-----------+----------------------------+
//
// ZooKeeper splits the bits 32/32. At Quoll's write rate a 32-bit counter would run out in ten
// hours, and each exhaustion costs an election (R22). The first transaction of epoch e is (e,1).
// The zxid (e,0) stands for NEWLEADER(e) and never appears in a log record (R11).
type Zxid uint64

const (
	// counterBits is the width of the counter.
	counterBits = 40
	// EpochBits is the width of the epoch.
	EpochBits = 64 - counterBits
	// MaxCounter is the last counter of an epoch; Config may set a lower one.
	MaxCounter = 1<<counterBits - 1
	// MaxEpoch is the last epoch. A server that would exceed it stops.
	MaxEpoch Epoch = 1<<EpochBits - 1
)

// MakeZxid combines an epoch and a counter, which must fit their widths.
func MakeZxid(e Epoch, counter uint64) Zxid {
	return Zxid(uint64(e)<<counterBits | counter)
}

// Epoch returns the epoch of the leader that proposed z.
func (z Zxid) Epoch() Epoch { return Epoch(z >> counterBits) }

// Counter returns the position of z in its epoch, starting at 1.
func (z Zxid) Counter() uint64 { return uint64(z) & MaxCounter }

// Precedes reports whether next may directly follow z in a history, as the next counter of the same
// epoch or the first of a later one. It is checked whenever a transaction is queued or received, so
// a gap is never accepted (R32, ZOOKEEPER-4925).
func (z Zxid) Precedes(next Zxid) bool {
	if next.Epoch() == z.Epoch() {
		return next == z+1 && next.Counter() != 0
	}
	return next.Epoch() > z.Epoch() && next.Counter() == 1
}

// String formats z as ZooKeeper does, in lower-case hex with a 0x prefix.
func (z Zxid) String() string { return "0x" + strconv.FormatUint(uint64(z), 16) }
