package platform

import (
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	kernelSlack = 50 * time.Microsecond // Linux's default
	serverSlack = time.Millisecond
)

// CoalesceTimers lets the kernel delay this process's timers by up to a millisecond. While a goroutine
// is in fsync, the runtime's monitor thread polls every 20 µs plus that slack, which otherwise takes
// a quarter of the CPU time of synchronous writes.
//
// It keeps a slack that the operator has set. It does nothing with GOMAXPROCS=1, where the network
// waits for that monitor during an fsync, or in a cgo build, which cannot reach all of its threads.
func CoalesceTimers() {
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err == nil && time.Duration(slack) == kernelSlack && runtime.GOMAXPROCS(0) > 1 {
		_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(serverSlack), 0)
	}
}
