package opscmd

import (
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"quoll/cmd/internal/clitest"
)

// openTerminal returns a terminal, and the end at which its user sits.
func openTerminal(t *testing.T) (terminal, user *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	require.NoError(t, err)
	t.Cleanup(func() { user.Close() })
	fd := int(user.Fd())
	require.NoError(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	require.NoError(t, err)
	terminal, err = os.OpenFile("/dev/pts/"+strconv.Itoa(n), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { terminal.Close() })
	require.NoError(t, unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 12, Col: 40}))
	return terminal, user
}

// On a terminal the table is shown again and again, as much of it as fits, until its user presses a key. Then the terminal is as
// it was.
func TestTopOnATerminal(t *testing.T) {
	_, address := clitest.ServeProcess(t)
	for _, key := range []string{"q", "\x03"} {
		terminal, user := openTerminal(t)
		before, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
		require.NoError(t, err)
		command := exec.Command(os.Args[0], "top", address, "--every", "100ms")
		command.Env = append(os.Environ(), clitest.AsCommand+"=1")
		command.Stdin, command.Stdout, command.Stderr = terminal, terminal, terminal
		require.NoError(t, command.Start())
		t.Cleanup(func() { _ = command.Process.Kill() }) // it has ended, if all is well

		var seen strings.Builder
		await := func(text string, times int) {
			for b := make([]byte, 4096); strings.Count(seen.String(), text) < times; {
				n, failed := user.Read(b)
				require.NoError(t, failed, "before %q: %q", text, seen.String())
				seen.Write(b[:n])
			}
		}
		await("SERVER", 3)
		_, err = user.WriteString(key)
		require.NoError(t, err)
		await(leaveScreen, 1)
		require.NoError(t, command.Wait())
		after, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
		require.NoError(t, err)
		require.Equal(t, before, after)

		text := seen.String()
		require.True(t, strings.HasPrefix(text, enterScreen), "%q", text)
		require.True(t, strings.HasSuffix(text, leaveScreen), "%q", text)
		for page := range strings.SplitSeq(text, topLeft) {
			lines := strings.Split(strings.ReplaceAll(page, "\x1b[K", ""), "\r\n")
			require.LessOrEqual(t, len(lines), 12)
			for _, line := range lines[:len(lines)-1] {
				require.LessOrEqual(t, len(line), 40, "%q", line)
			}
		}
	}
}

// A terminal shows every cell that a pipe receives, and no line wraps.
func TestStatusOnATerminal(t *testing.T) {
	servers := wordServer(t, follower) + "," + wordServer(t, follower)
	piped := clitest.Invoke(t, "", "status", servers).Out
	require.Equal(t, 3, strings.Count(piped, "\n"))

	terminal, user := openTerminal(t)
	require.NoError(t, unix.IoctlSetWinsize(int(user.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}))
	command := exec.Command(os.Args[0], "status", servers)
	command.Env = append(os.Environ(), clitest.AsCommand+"=1")
	command.Stdout = terminal
	require.NoError(t, command.Run())
	require.NoError(t, terminal.Close())
	shown, _ := io.ReadAll(user) // ends with EIO

	require.Subset(t, strings.Fields(string(shown)), strings.Fields(piped))
	for line := range strings.SplitSeq(string(shown), "\r\n") {
		require.LessOrEqual(t, len(line), 80, line)
	}
}
