package runtime

// This file tracks the locks that each goroutine holds. It is part of the runtime, because only the
// runtime has goroutine-local state, and takes no sync.Mutex itself.

import (
	"internal/goarch"
	"internal/runtime/atomic"
	"unsafe"
)

// lockOrderFrames is the top of a stack, from the method that takes a lock downwards.
type lockOrderFrames [7]uintptr

// lockOrderLock is a lock that a goroutine holds or wants.
type lockOrderLock struct {
	address   uintptr
	kind      string     // a constant, so the collector need not see it
	site      [3]uintptr // enough to get past wrappers such as sync.OnceFunc
	handovers uint32     // the count of its lockOrderHandover when it was taken
}

// lockOrderState belongs to one goroutine. It is outside the heap, which some tests measure.
type lockOrderState struct {
	goid   uint64
	random uint64
	count  int
	held   [32]lockOrderLock

	keepSite bool          // the goroutine is in sync.Cond.Wait
	released lockOrderLock // what that has released, and will take again
}

// lockOrderHandover counts how often a lock was released by a goroutine that had not taken it.
type lockOrderHandover struct {
	address atomic.Uintptr
	count   atomic.Uint32
}

var lockOrderHandovers [1 << 12]lockOrderHandover

// LockOrderWait announces that the goroutine may have to wait for a lock.
//
//go:noinline
func LockOrderWait(address unsafe.Pointer, kind string) {
	s := lockOrderStateFor(address)
	if s == nil {
		return
	}
	var frames lockOrderFrames
	fpTracebackPCs(unsafe.Pointer(getfp()), frames[:])
	s.forgetHandedOver()
	if s.count > 0 {
		wanted := s.newLock(uintptr(address), kind, &frames)
		lockOrderRecord(s.held[:s.count], &wanted)
	}
	s.delay(&frames)
}

// LockOrderHold announces that the goroutine has taken a lock.
//
//go:noinline
func LockOrderHold(address unsafe.Pointer, kind string) {
	s := lockOrderStateFor(address)
	if s == nil {
		return
	}
	var frames lockOrderFrames
	fpTracebackPCs(unsafe.Pointer(getfp()), frames[:])
	if s.count == len(s.held) {
		throw("lockorder: a goroutine holds more locks than can be tracked; enlarge lockOrderState.held")
	}
	s.held[s.count] = s.newLock(uintptr(address), kind, &frames)
	s.count++
	s.delay(&frames)
}

// LockOrderRelease announces that the goroutine is about to release a lock.
//
//go:noinline
func LockOrderRelease(address unsafe.Pointer) {
	s := lockOrderStateFor(address)
	if s == nil {
		return
	}
	s.forgetHandedOver()
	for i := s.count - 1; i >= 0; i-- {
		if s.held[i].address != uintptr(address) {
			continue
		}
		if s.keepSite {
			s.released = s.held[i]
		}
		s.remove(i)
		return
	}
	// Another goroutine took the lock, and must learn that it no longer holds it.
	handover := lockOrderHandoverOf(uintptr(address))
	handover.address.Store(uintptr(address))
	handover.count.Add(1)
}

// LockOrderKeepSite sets whether a lock that is released and taken again keeps its earlier site.
func LockOrderKeepSite(keep bool) {
	if s := lockOrderStateFor(nil); s != nil {
		s.keepSite, s.released = keep, lockOrderLock{}
	}
}

// lockOrderStateFor returns the goroutine's state, or nil if the lock at address is not tracked.
func lockOrderStateFor(address unsafe.Pointer) *lockOrderState {
	if !lockOrderRecording && !lockOrderDelaying {
		return nil
	}
	gp := getg()
	if gp != gp.m.curg {
		return nil // a system stack belongs to no goroutine
	}
	if gp.stack.lo <= uintptr(address) && uintptr(address) < gp.stack.hi {
		return nil // no other goroutine can reach this lock, and its address changes with the stack
	}
	if gp.lockOrder == nil {
		size := unsafe.Sizeof(lockOrderState{})
		gp.lockOrder = (*lockOrderState)(persistentalloc(size, goarch.PtrSize, &memstats.other_sys))
	}
	s := gp.lockOrder
	if s.goid != gp.goid { // the runtime has reused the g
		s.goid, s.count = gp.goid, 0
		s.random, s.keepSite = lockOrderMix(lockOrderSeed, gp.goid), false
	}
	return s
}

func (s *lockOrderState) newLock(address uintptr, kind string, frames *lockOrderFrames) lockOrderLock {
	lock := lockOrderLock{address: address, kind: kind, handovers: lockOrderHandoverOf(address).count.Load()}
	copy(lock.site[:], frames[1:])
	if s.released.address == address {
		lock.site = s.released.site
	}
	return lock
}

func (s *lockOrderState) remove(i int) {
	copy(s.held[i:], s.held[i+1:s.count])
	s.count--
}

// forgetHandedOver removes the locks that other goroutines have released.
func (s *lockOrderState) forgetHandedOver() {
	for i := s.count - 1; i >= 0; i-- {
		lock := &s.held[i]
		handover := lockOrderHandoverOf(lock.address)
		if handover.count.Load() != lock.handovers && handover.address.Load() == lock.address {
			s.remove(i)
		}
	}
}

func lockOrderHandoverOf(address uintptr) *lockOrderHandover {
	return &lockOrderHandovers[lockOrderMix(0, uint64(address))%uint64(len(lockOrderHandovers))]
}

// lockOrderMix adds a value to a hash.
func lockOrderMix(hash, value uint64) uint64 {
	hash = (hash ^ value) * 0x9e3779b97f4a7c15
	return hash ^ hash>>32
}

// lockOrderMayBlock reports whether the runtime lets the goroutine allocate and sleep.
func lockOrderMayBlock() bool {
	mp := getg().m
	return mp.locks == 0 && mp.mallocing == 0 && mp.preemptoff == ""
}
