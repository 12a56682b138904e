package sync

import (
	isync "internal/sync"
	"runtime"
	"unsafe"
)

// The kinds of lock whose class the checker derives from the call site.
const (
	exclusiveKind = "exclusive"
	sharedKind    = "shared"
)

type unhookedMutex = isync.Mutex

// A method that takes a lock is never inlined: the runtime skips its frame to find the site.

//go:noinline
func (m *Mutex) Lock() {
	runtime.LockOrderWait(unsafe.Pointer(m), exclusiveKind)
	m.unhookedLock()
	runtime.LockOrderHold(unsafe.Pointer(m), exclusiveKind)
}

//go:noinline
func (m *Mutex) TryLock() bool {
	if !m.unhookedTryLock() {
		return false
	}
	runtime.LockOrderHold(unsafe.Pointer(m), exclusiveKind)
	return true
}

func (m *Mutex) Unlock() {
	runtime.LockOrderRelease(unsafe.Pointer(m))
	m.unhookedUnlock()
}

//go:noinline
func (rw *RWMutex) Lock() {
	runtime.LockOrderWait(unsafe.Pointer(rw), exclusiveKind)
	rw.unhookedLock()
	runtime.LockOrderHold(unsafe.Pointer(rw), exclusiveKind)
}

//go:noinline
func (rw *RWMutex) TryLock() bool {
	if !rw.unhookedTryLock() {
		return false
	}
	runtime.LockOrderHold(unsafe.Pointer(rw), exclusiveKind)
	return true
}

func (rw *RWMutex) Unlock() {
	runtime.LockOrderRelease(unsafe.Pointer(rw))
	rw.unhookedUnlock()
}

//go:noinline
func (rw *RWMutex) RLock() {
	runtime.LockOrderWait(unsafe.Pointer(rw), sharedKind)
	rw.unhookedRLock()
	runtime.LockOrderHold(unsafe.Pointer(rw), sharedKind)
}

//go:noinline
func (rw *RWMutex) TryRLock() bool {
	if !rw.unhookedTryRLock() {
		return false
	}
	runtime.LockOrderHold(unsafe.Pointer(rw), sharedKind)
	return true
}

func (rw *RWMutex) RUnlock() {
	runtime.LockOrderRelease(unsafe.Pointer(rw))
	rw.unhookedRUnlock()
}

// Do counts as a wait even if f has already run: in another schedule it would still be running.
//
//go:noinline
func (o *Once) Do(f func()) {
	runtime.LockOrderWait(unsafe.Pointer(o), exclusiveKind)
	if o.done.Load() {
		return
	}
	runtime.LockOrderHold(unsafe.Pointer(o), exclusiveKind)
	defer runtime.LockOrderRelease(unsafe.Pointer(o))
	o.unhookedDo(f)
}

// Wait retakes c.L, and the site of that call would not reveal which lock it is.
func (c *Cond) Wait() {
	runtime.LockOrderKeepSite(true)
	c.unhookedWait()
	runtime.LockOrderKeepSite(false)
}
