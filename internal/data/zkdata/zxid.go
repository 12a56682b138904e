package zkdata

import "strconv"

// Zxid is a txn ID in ZooKeeper's layout: the leader's epoch in the upper 32 bits and its counter
// in the lower 32. A standalone server stays in epoch 0.
type Zxid uint64

const counterBits = 32

// Epoch returns the epoch of the leader that proposed the txn.
func (z Zxid) Epoch() uint32 { return uint32(z >> counterBits) }

// Counter returns the position of the txn in its epoch, starting at 1.
func (z Zxid) Counter() uint32 { return uint32(z) }

// String prints z as ZooKeeper does.
func (z Zxid) String() string { return "0x" + strconv.FormatUint(uint64(z), 16) }

// precedes reports whether next may directly follow z in a gapless history. Within an epoch,
// counters are consecutive.
func (z Zxid) precedes(next Zxid) bool {
	if next.Epoch() > z.Epoch() {
		return next.Counter() <= 1
	}
	return next == z+1
}
