//go:build linux

package recipecmd_test

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// daemon starts an orphan in a session of its own that ignores SIGTERM.
const daemon = `(setsid sh -c 'trap "" TERM; echo $QUOLL_ZNODE; exec sleep 600' &); sleep 600`

func TestDaemonsDoNotEscape(t *testing.T) {
	r := newRig(t)
	lost := r.start("lock /a --grace 10ms", daemon)
	r.expire(lost.line())
	lost.ends(125)

	killed := r.start("lock /a", daemon)
	killed.line()
	killed.signal(syscall.SIGKILL).ends(-1)
}

// onTerminal starts the process on a pseudo-terminal, and returns its keyboard.
func (p *process) onTerminal() *os.File {
	t := p.t
	// Children inherit an ignored SIGINT, as in a background job, but not a caught one.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, os.Interrupt)
	defer signal.Stop(caught)
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { keyboard.Close() })
	require.NoError(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	defer tty.Close()
	p.Stdin, p.SysProcAttr.Setctty = tty, true
	p.start()
	return keyboard
}

// On a terminal the command can read input, and Ctrl-C reaches it once.
func TestTerminal(t *testing.T) {
	p := newRig(t).command("lock /a", `read word; trap 'echo INT' INT; trap 'exit 4' TERM; sleep 600 & echo $word; while :; do wait; done`)
	keyboard := p.onTerminal()
	fmt.Fprintln(keyboard, "typed")
	require.Equal(t, "typed", p.line())
	fmt.Fprint(keyboard, "\x03")
	require.Equal(t, "INT", p.line())
	require.Empty(t, p.signal(syscall.SIGTERM).ends(4))
}

// A shell ends its script only if the command died of SIGINT.
func TestCtrlCKillsAfterTheRelease(t *testing.T) {
	r := newRig(t)
	holder, waiter := r.command("lock /a", "echo; exec sleep 600"), r.command("lock /a", "true")
	keyboards := map[*process]*os.File{holder: holder.onTerminal()}
	holder.line()
	keyboards[waiter] = waiter.onTerminal()
	r.await("/a", 2)
	for _, p := range []*process{waiter, holder} {
		fmt.Fprint(keyboards[p], "\x03")
		p.ends(-1)
		require.Equal(t, syscall.SIGINT, p.ProcessState.Sys().(syscall.WaitStatus).Signal())
	}
	r.start("lock /a --wait 0", "true").ends(0)
}

func TestDeadlineHoldsWhileStopped(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a lease to end")
	}
	p := newRig(t).start("lock /a --timeout=5s --grace=300ms", `trap '' TERM; sleep 3.2; echo $$; exec sleep 600`)
	job := "/proc/" + p.line() // it has outlived its first deadline
	p.signal(syscall.SIGSTOP)
	require.Eventually(t, func() bool { return unix.Access(job, 0) != nil }, time.Minute, 10*time.Millisecond)
	p.signal(syscall.SIGCONT).ends(125)
}
