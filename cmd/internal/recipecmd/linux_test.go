//go:build linux

package recipecmd_test

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"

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

// On a terminal the command can read input, and Ctrl-C reaches it once.
func TestTerminal(t *testing.T) {
	r := newRig(t)
	// Children inherit an ignored SIGINT, as in a background job, but not a caught one.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, os.Interrupt)
	defer signal.Stop(caught)
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	defer keyboard.Close()
	require.NoError(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	defer tty.Close()

	p := r.command("lock /a", `read word; trap 'echo INT' INT; trap 'exit 4' TERM; sleep 600 & echo $word; while :; do wait; done`)
	p.Stdin, p.SysProcAttr.Setctty = tty, true
	p.start()
	fmt.Fprintln(keyboard, "typed")
	require.Equal(t, "typed", p.line())
	fmt.Fprint(keyboard, "\x03")
	require.Equal(t, "INT", p.line())
	require.Empty(t, p.signal(syscall.SIGTERM).ends(4))
}
