//go:build !cgo

package platform

import (
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestCoalesceTimers(t *testing.T) {
	for _, c := range []struct {
		name         string
		procs        int
		before, want time.Duration
	}{
		{"default", 2, kernelSlack, serverSlack},
		{"set by the operator", 2, time.Microsecond, time.Microsecond},
		{"one processor", 1, kernelSlack, kernelSlack},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(c.procs))
			_, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(c.before), 0)
			require.Zero(t, errno)
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			done := make(chan struct{})
			go func() { // on another thread
				defer close(done)
				CoalesceTimers()
			}()
			<-done
			slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
			require.NoError(t, err)
			require.Equal(t, c.want, time.Duration(slack))
		})
	}
}
