package poll

import (
	"runtime"
	"sync/atomic"
	"unsafe"
)

// A descriptor has three locks. One admits a single reader, and one a single writer. The third is
// its reference count: every operation holds a reference without waiting, also while it runs the
// callback of a syscall.RawConn, and Close waits until all are gone.
type lockKinds struct{ read, write, reference string }

var (
	socketKinds = lockKinds{"socket.read", "socket.write", "socket"}
	fileKinds   = lockKinds{"file.read", "file.write", "file"}
)

func (fd *FD) kinds() *lockKinds {
	if fd.isFile {
		return &fileKinds
	}
	return &socketKinds
}

func (fd *FD) readAddress() unsafe.Pointer      { return unsafe.Pointer(&fd.fdmu.rsema) }
func (fd *FD) writeAddress() unsafe.Pointer     { return unsafe.Pointer(&fd.fdmu.wsema) }
func (fd *FD) referenceAddress() unsafe.Pointer { return unsafe.Pointer(&fd.fdmu.state) }

//go:noinline
func (fd *FD) incref() error {
	if err := fd.unhookedIncref(); err != nil {
		return err
	}
	runtime.LockOrderHold(fd.referenceAddress(), fd.kinds().reference)
	return nil
}

func (fd *FD) decref() error {
	runtime.LockOrderRelease(fd.referenceAddress())
	return fd.unhookedDecref()
}

//go:noinline
func (fd *FD) readLock() error {
	runtime.LockOrderWait(fd.readAddress(), fd.kinds().read)
	if err := fd.unhookedReadLock(); err != nil {
		return err
	}
	runtime.LockOrderHold(fd.readAddress(), fd.kinds().read)
	runtime.LockOrderHold(fd.referenceAddress(), fd.kinds().reference)
	return nil
}

func (fd *FD) readUnlock() {
	runtime.LockOrderRelease(fd.referenceAddress())
	runtime.LockOrderRelease(fd.readAddress())
	fd.unhookedReadUnlock()
}

//go:noinline
func (fd *FD) writeLock() error {
	runtime.LockOrderWait(fd.writeAddress(), fd.kinds().write)
	if err := fd.unhookedWriteLock(); err != nil {
		return err
	}
	runtime.LockOrderHold(fd.writeAddress(), fd.kinds().write)
	runtime.LockOrderHold(fd.referenceAddress(), fd.kinds().reference)
	return nil
}

func (fd *FD) writeUnlock() {
	runtime.LockOrderRelease(fd.referenceAddress())
	runtime.LockOrderRelease(fd.writeAddress())
	fd.unhookedWriteUnlock()
}

//go:noinline
func (fd *FD) Close() error {
	if atomic.LoadUint32(&fd.isBlocking) == 0 { // in blocking mode, Close waits for nobody
		runtime.LockOrderWait(fd.referenceAddress(), fd.kinds().reference)
	}
	return fd.unhookedClose()
}
