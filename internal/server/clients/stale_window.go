package clients

import (
	"slices"
	"time"

	"quoll/internal/memory"
)

// TCP cannot retract a window. After a receive buffer has shrunk, the client may send more than
// fits. While its request waits for memory, the kernel drops that data repeatedly, and the client
// backs off exponentially. In its turn, it would then hold the memory for seconds without sending.
// This file restores the buffers of the requests that are next in line, so that they are ready.

// inputWait is a request that waits for memory before the rest of it is read.
type inputWait struct {
	since    time.Time
	missing  int   // bytes of the request that have not been read
	restored int   // the size to which the buffer was restored; 0 if it was not
	charged  int64 // what that added to its size without a loan
}

// beginInputWait records that the reader waits with an incomplete request.
func (k *socket) beginInputWait(missing int, now time.Time) {
	k.inputMu.Lock()
	defer k.inputMu.Unlock()
	k.inputWait = &inputWait{since: now, missing: missing}
}

// endInputWait returns a restored buffer, which the reader is about to drain or close.
func (k *socket) endInputWait() {
	k.inputMu.Lock()
	defer k.inputMu.Unlock()
	w := k.inputWait
	k.inputWait = nil
	if w.restored > 0 {
		k.resizeInput()
		k.pool.Add(memory.Sockets, -w.charged)
	}
}

// staleWindows collects the waiting requests of one reclaim period.
type staleWindows struct {
	waiting []staleWindow
	charged int64 // for the buffers that are restored
}

// staleWindow is a waiting request whose client may send more than its receive buffer holds.
type staleWindow struct {
	socket *socket
	wait   *inputWait
	size   int // of a buffer that would hold it
	charge int64
}

func (s *staleWindows) add(k *socket) {
	k.inputMu.Lock()
	defer k.inputMu.Unlock()
	w := k.inputWait
	if w == nil {
		return
	}
	s.charged += w.charged
	size := min(int(k.promised.Load()), 2*w.missing) // half of a buffer is the kernel's overhead
	if w.restored == 0 && size > k.inputSize {
		s.waiting = append(s.waiting, staleWindow{k, w, size, int64(size - k.inputLimit)})
	}
}

// restore enlarges buffers in the order of arrival. They take at most half of the sockets' share,
// and leave as much as they take for further requests to wait in.
func (s *staleWindows) restore(pool *memory.Pool) {
	slices.SortFunc(s.waiting, func(a, b staleWindow) int { return a.wait.since.Compare(b.wait.since) })
	for _, w := range s.waiting {
		s.charged += w.charge
		if s.charged > min(pool.Share(memory.Sockets)/2, pool.Available(memory.Sockets)-w.charge) {
			return
		}
		w.restore()
	}
}

func (w staleWindow) restore() {
	k := w.socket
	k.inputMu.Lock()
	defer k.inputMu.Unlock()
	if k.inputWait != w.wait { // the wait has ended meanwhile
		return
	}
	k.pool.Add(memory.Sockets, w.charge)
	w.wait.restored, w.wait.charged = w.size, w.charge
	k.resizeInput()
}
