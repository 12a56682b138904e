package znodecmd

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"quoll/cmd/internal/clitest"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// terminal is a command that runs on a pseudo-terminal.
type terminal struct {
	t        *testing.T
	command  *exec.Cmd
	pty, tty *os.File
	settings *unix.Termios
	screen   string // all output so far
	awaited  int    // how much of it expect has consumed
}

func onTerminal(t *testing.T, args ...string) *terminal {
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	u := &terminal{t: t, pty: os.NewFile(uintptr(fd), "pty"), command: exec.CommandContext(t.Context(), os.Args[0], args...)}
	t.Cleanup(func() { u.pty.Close() })
	require.NoError(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	require.NoError(t, unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 200}))
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	require.NoError(t, err)
	u.tty, err = os.OpenFile("/dev/pts/"+strconv.Itoa(n), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { u.tty.Close() })
	u.settings, err = unix.IoctlGetTermios(int(u.tty.Fd()), unix.TCGETS)
	require.NoError(t, err)
	u.command.Env = append(os.Environ(), clitest.AsCommand+"=1")
	u.command.Stdin, u.command.Stdout, u.command.Stderr = u.tty, u.tty, u.tty
	require.NoError(t, u.command.Start())
	return u
}

// expect types keys and then waits for each text in turn.
func (u *terminal) expect(keys string, texts ...string) {
	u.t.Helper()
	go u.pty.WriteString(keys) // the echo must be read meanwhile
	require.NoError(u.t, u.pty.SetReadDeadline(time.Now().Add(time.Minute)))
	for _, text := range texts {
		for b := make([]byte, 4096); !strings.Contains(u.screen[u.awaited:], text); {
			n, err := u.pty.Read(b)
			require.NoError(u.t, err, "waiting for %q after %q", text, u.screen[u.awaited:])
			u.screen += string(b[:n])
		}
		u.awaited += strings.Index(u.screen[u.awaited:], text) + len(text)
	}
}

// end types keys that end the command, and requires that it leaves the terminal as it found it.
func (u *terminal) end(keys string) {
	u.t.Helper()
	u.expect(keys)
	require.NoError(u.t, u.command.Wait())
	after, err := unix.IoctlGetTermios(int(u.tty.Fd()), unix.TCGETS)
	require.NoError(u.t, err)
	require.Equal(u.t, u.settings, after)
}

func TestShellOnATerminal(t *testing.T) {
	s := against(t, startStandalone(t))
	file := filepath.Join(t.TempDir(), "history")
	t.Setenv("QUOLL_HISTORY", file)
	t.Setenv("QUOLL_SERVER", s.Server)
	s.script("create /apple red\ncreate /apricot\ncreate '/apricot/a b'\ncreate '/apricot/a b/c' deep")
	prompt := "quoll " + s.Server + "> "

	u := onTerminal(t, "shell")
	u.expect("", prompt)
	u.expect("getAl\t/app\t\r", "getAllChildrenNumber /apple", "\r\n", "0\r\n", prompt)
	u.expect("get /a\t\t", "apple  apricot\r\n")
	u.expect("r\t\t\t\r", "deep\r\n", prompt)
	u.expect("delete /apple\x03", "delete /apple", "^C")
	u.expect("get /none\r", "no such znode\r\n", prompt)
	u.expect("addauth digest ann:sesame\rwhoami\r", "digest:ann\r\n", prompt)
	u.expect("get -w /apple\r", "red\r\n", prompt)
	u.expect("cou", "cou")
	s.Must("set /apple green")
	u.expect("", "NodeDataChanged /apple\r\n", prompt, "cou")
	u.expect("\x15 set /apple "+strings.Repeat("x", maxTyped)+"\r", "not run", prompt)
	u.expect("set /apple gr\xfcn\r", "not UTF-8", prompt)
	u.end("\x04")
	require.Equal(t, "getAllChildrenNumber /apple\nget '/apricot/a b/c'\nget /none\nwhoami\nget -w /apple\n", clitest.ReadFile(t, "", file))

	u = onTerminal(t, "zkcli")
	u.expect("", "JLine support is enabled", "[zk: "+s.Server+"(CONNECTED) 0] ")
	u.expect("\x1b[A\r", "green\r\n", "(CONNECTED) 1] ")
	u.end("quit\r")
}

// create -e does not return, and tells a person why. A script gets only the path.
func TestCreateEphemeralSaysThatItHolds(t *testing.T) {
	t.Setenv("QUOLL_SERVER", startStandalone(t))
	u := onTerminal(t, "create", "-e", "/held")
	u.expect("", "/held\r\n", "holding the ephemeral znode; press Ctrl-C to delete it and exit\r\n")
	require.NoError(t, u.command.Process.Signal(os.Interrupt))
	u.end("")

	script := clitest.Begin(t, "create", "-e", "/held")
	script.Await(script.Out, "^/held$")
	require.Zero(t, script.End())
	require.Empty(t, script.Err.String())
}

func TestLineEditing(t *testing.T) {
	t.Setenv("QUOLL_HISTORY", "")
	t.Setenv("QUOLL_SERVER", startStandalone(t))
	u := onTerminal(t, "shell")
	u.expect("", "> ")
	for _, c := range [][2]string{
		{"set -c /a 한글값\x7f\x7fX", "한X"},
		{pasteStart + "set /a\t'/x\ty'" + pasteEnd, "/x\ty"},
		{"set /a 'x\ty'\x1b[15~", "x\ty"},
		{"\x12한\r", "한X"},          // Ctrl-R
		{"\x12/a 한\x1b[DY", "한YX"}, // Left takes the match
		{"set /a b\x12한\ac", "bc"}, // Ctrl-G cancels the search
	} {
		u.expect(c[0]+"\rstat /a\r", "numChildren")
		require.Equal(t, c[1], clitest.Invoke(t, "", "get", "/a").Out)
	}
	require.Contains(t, u.screen, "/a 한X\x1b[0K", "the rest of the line is erased")
	u.end("\x04")
}

// Ctrl-C interrupts the running verb, not the shell.
func TestInterruptOnATerminal(t *testing.T) {
	t.Setenv("QUOLL_HISTORY", "")
	dialed := make(chan struct{}, 1)
	silent := clitest.ConnServer(t, func(conn net.Conn) {
		dialed <- struct{}{}
		io.Copy(io.Discard, conn)
	})
	u := onTerminal(t, "shell", "--timeout=10m", "--server="+startStandalone(t))
	u.expect("", "> ")
	u.expect("connect " + silent + "\r")
	<-dialed
	u.expect("\x03", "interrupted", "quoll (closed)> ")
	u.end("exit\r")
}

// Nothing that a client has stored can control the terminal, in any front end or format.
func TestStoredTextStaysText(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a process per command")
	}
	const text = "\x1b]0;title\a\u009b31m\nforged"
	server := startStandalone(t)
	t.Setenv("QUOLL_HISTORY", "")
	t.Setenv("QUOLL_SERVER", server)
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{server}})
	require.NoError(t, err)
	defer c.Abandon()
	_, err = c.Create(t.Context(), "/a\u202e", []byte(text), append([]wire.ACL{{Perms: 1, Scheme: "digest", ID: text + ":y"}}, wire.OpenACL...), wire.Persistent)
	require.NoError(t, err)
	require.Equal(t, text, clitest.Invoke(t, "", "get", "/a\u202e").Out)
	require.Contains(t, clitest.Invoke(t, "", "getAcl", "/a\u202e").Out, text)

	screens := ""
	for line, last := range map[string]string{
		"get /a\u202e": "forged", "getAcl /a\u202e": "cdrwa", "get --json /a\u202e": "numChildren", "tree": "quota", "dump": "znodes",
		"zkcli getAcl /a\u202e": "cdrwa",
	} {
		u := onTerminal(t, strings.Fields(line)...)
		u.expect("", last)
		u.end("")
		screens += u.screen
	}
	u := onTerminal(t, "shell")
	u.expect("", "> ")
	u.expect("dump\rls /\t\r", "znodes", "config\r\n")
	u.end("\x04")
	for _, raw := range []string{"\x1b]", "\a", "\u009b", "\u202e", "\nforged:y"} {
		require.NotContains(t, screens+u.screen, raw)
	}
}
