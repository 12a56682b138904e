package server

import (
	"runtime"
	"unsafe"
)

// The right to run a turn of the event loop is a lock, although it is made of a channel.
const turnKind = "turn"

//go:noinline
func (t *turnScheduler) acquire() {
	runtime.LockOrderWait(unsafe.Pointer(&t.token), turnKind)
	t.unhookedAcquire()
	runtime.LockOrderHold(unsafe.Pointer(&t.token), turnKind)
}

//go:noinline
func (t *turnScheduler) tryAcquire() bool {
	if !t.unhookedTryAcquire() {
		return false
	}
	runtime.LockOrderHold(unsafe.Pointer(&t.token), turnKind)
	return true
}

func (t *turnScheduler) release() {
	runtime.LockOrderRelease(unsafe.Pointer(&t.token))
	t.unhookedRelease()
}
