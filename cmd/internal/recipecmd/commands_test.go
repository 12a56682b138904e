//go:build unix

package recipecmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/cmd/internal/clitest"
)

// holds prints the lock's znode and token, and exits when its input ends.
const holds = `echo $QUOLL_ZNODE; echo $QUOLL_FENCING_TOKEN; cat`

func TestLockExcludesAndFences(t *testing.T) {
	r := newRig(t)
	first := r.start("lock /a/b --name first", holds+"; exit 7")
	data, stat, err := r.c.Get(t.Context(), first.line())
	require.NoError(t, err)
	require.Equal(t, "first", string(data))
	require.Equal(t, strconv.FormatInt(int64(stat.Czxid), 10), first.line())

	for _, flags := range []string{"--wait 0", "--wait 20ms", "--wait 0 --shared"} {
		busy := r.start("lock /a/b "+flags, "echo ran")
		require.Empty(t, busy.ends(124))
		require.Contains(t, busy.stderr(), "lock /a/b: not acquired within")
	}
	interrupted := r.start("lock /a/b", "echo ran")
	r.await("/a/b", 2)
	require.Empty(t, interrupted.signal(syscall.SIGTERM).ends(1))
	r.await("/a/b", 1)

	second := r.start("lock /a/b", "echo $QUOLL_FENCING_TOKEN")
	r.await("/a/b", 2)
	fmt.Fprint(first.in, "input")
	first.in.Close()
	require.Equal(t, "input", first.ends(7))
	token, err := strconv.ParseInt(second.line(), 10, 64)
	require.NoError(t, err)
	require.Greater(t, token, int64(stat.Czxid))
	second.ends(0)
	r.start("lock /a/b --wait 0", "kill -KILL $$").ends(128 + 9)
}

func TestSharedAndLimit(t *testing.T) {
	r := newRig(t)
	for holder, excluded := range map[string]string{"lock /s --shared": "lock /s", "lock /l --limit 2": "lock /l --limit 2"} {
		a, b := r.start(holder, ""), r.start(holder+" --json --name b", "")
		require.Regexp(t, `^\d+$`, a.line())
		require.Regexp(t, `^\{"name":"b","token":"\d+"\}$`, b.line())
		r.start(excluded+" --wait 0", "true").ends(124)
		a.signal(syscall.SIGTERM).ends(0)
		b.signal(syscall.SIGTERM).ends(0)
		r.start(excluded+" --wait 0", "true").ends(0)
	}
}

func TestReportsOnlyUnsafeUse(t *testing.T) {
	r := newRig(t)
	holder := r.start("lock /a --shared", "")
	holder.line()
	for _, c := range []struct {
		line   string
		code   int
		stderr string
	}{
		{"lock /a --wait 0", 124, `^quoll: lock /a: not acquired[^\n]*\n$`},
		{"lock /a --limit 1", 1, "in use as another kind of lock"},
		{"lock /b --limit 1 --grace 4s", 0, "^$"},
		{"elect /c --grace 5s", 0, "raise --timeout to 1m15s"},
	} {
		p := r.start(c.line, "true")
		p.ends(c.code)
		require.Regexp(t, c.stderr, p.stderr(), c.line)
	}
	holder.signal(syscall.SIGTERM).ends(0)
}

func TestSignalsPassThrough(t *testing.T) {
	r := newRig(t)
	p := r.start("lock /a", `for s in QUIT USR1 USR2; do trap "echo $s" $s; done; trap 'exit 0' TERM
		sleep 600 & echo ready; while :; do wait; done`)
	require.Equal(t, "ready", p.line())
	for name, s := range map[string]syscall.Signal{"QUIT": syscall.SIGQUIT, "USR1": syscall.SIGUSR1, "USR2": syscall.SIGUSR2} {
		require.Equal(t, name, p.signal(s).line())
	}
	r.start("lock /a --wait 0", "true").ends(124)
	require.Empty(t, p.signal(syscall.SIGTERM).ends(0))
}

func TestALostLockTerminatesTheCommand(t *testing.T) {
	r := newRig(t)
	polite := r.start("lock /a --grace 10m", `trap 'echo cleanup; exit 0' TERM; sh -c 'echo $QUOLL_ZNODE; exec sleep 600' & wait`)
	r.expire(polite.line())
	require.Equal(t, "cleanup\n", polite.ends(125))
	require.Contains(t, polite.stderr(), "lost")

	stubborn := r.start("elect /b --grace 10ms", `trap '' TERM; sleep 600 & echo $QUOLL_ZNODE; wait`)
	r.expire(stubborn.line())
	stubborn.ends(125)
}

// The command is stopped on the client's own clock, without word from a server.
func TestAnUnreachableServerTerminatesTheCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a session timeout")
	}
	r := newRig(t)
	p := r.start("lock /a --timeout 8s", `echo ready; sleep 600`)
	p.line()
	r.Stop(0)
	p.ends(125)
}

func TestNothingOutlivesAKilledLock(t *testing.T) {
	r := newRig(t)
	p := r.start("lock /a --grace 10m", `trap '' TERM; sleep 600 & echo ready; wait`)
	p.line()
	require.NoError(t, syscall.Kill(-p.Process.Pid, syscall.SIGKILL))
	p.ends(-1)
}

func TestBackgroundProcessesSurviveOnlySuccess(t *testing.T) {
	r := newRig(t)
	r.start("lock /a", `sleep 600 & exit 3`).ends(3)

	fifo := filepath.Join(t.TempDir(), "fifo")
	require.NoError(t, syscall.Mkfifo(fifo, 0o600))
	p := r.start("lock /a", "cat "+fifo+" &")
	require.NoError(t, p.Wait())
	go os.WriteFile(fifo, []byte("alive"), 0o600)
	require.Equal(t, "alive", p.ends(0))
}

func TestArgumentsAndDescriptorsAreUntouched(t *testing.T) {
	r := newRig(t)
	file := filepath.Join(t.TempDir(), "three")
	require.NoError(t, os.WriteFile(file, []byte("three"), 0o600))
	three, err := os.Open(file)
	require.NoError(t, err)
	defer three.Close()
	p := r.command("lock /a", `printf '%s|' "$@"; cat <&3`)
	p.Args, p.ExtraFiles = append(p.Args, "sh", "a,b", "", "\xff", "--", "-server", "--help", "-Dx=y"), []*os.File{three}
	require.Equal(t, "a,b||\xff|--|-server|--help|-Dx=y|three", p.start().ends(0))
}

func TestElect(t *testing.T) {
	r := newRig(t)
	observer := r.start("elect /e --observe", "")
	require.Empty(t, observer.line())
	a := r.start("elect /e --name a", holds)
	require.Equal(t, "a", observer.line())
	a.line()
	require.JSONEq(t, `{"name":"a","token":"`+a.line()+`"}`, r.start("elect /e --observe --json", "").line())
	b := r.start("elect /e --name b\x1b[2J", "")
	r.await("/e", 2)
	a.in.Close()
	a.ends(0)
	require.Equal(t, `"b\x1b[2J"`, observer.line())
	b.line()
	b.signal(syscall.SIGTERM).ends(0)
	require.Empty(t, observer.line())
	observer.signal(syscall.SIGTERM).ends(0)
}

func TestRegister(t *testing.T) {
	r := newRig(t)
	p := r.start("register /g web --data host:80", `echo $QUOLL_ZNODE; cat; exit 5`)
	require.Equal(t, "/g/web", p.line())
	r.expire("/g/web")
	r.await("/g", 1)
	data, _, err := r.c.Get(t.Context(), "/g/web")
	require.NoError(t, err)
	require.Equal(t, "host:80", string(data))

	next := r.start("register /g web --json", "")
	p.in.Close()
	p.ends(5)
	require.JSONEq(t, `{"path":"/g/web"}`, next.line())
	next.signal(syscall.SIGTERM).ends(0)
	_, err = r.c.Stat(t.Context(), "/g/web")
	require.ErrorIs(t, err, client.ErrNoNode)
}

func TestWatch(t *testing.T) {
	r := newRig(t)
	p := r.start("watch -R /w", `echo "$QUOLL_EVENT $QUOLL_ZNODE $QUOLL_ZNODE_VERSION $(cat)"; exit 3`)
	require.Equal(t, "Resync /w -1 ", p.line())
	for _, path := range []string{"/w", "/w/a"} {
		_, err := r.c.Create(t.Context(), path, []byte("one"))
		require.NoError(t, err)
		require.Equal(t, "Created "+path+" 0 one", p.line())
	}
	require.NoError(t, r.c.Delete(t.Context(), "/w/a", client.AnyVersion))
	require.Equal(t, "Deleted /w/a -1 ", p.line())
	r.Restart(0)
	require.NoError(t, r.c.Sync(t.Context()))
	_, err := r.c.Set(t.Context(), "/w", []byte("two"), client.AnyVersion)
	require.NoError(t, err)
	require.Equal(t, "DataChanged /w 1 two", p.line(), "the watch has resumed")
	p.signal(syscall.SIGTERM).ends(0)
	require.Contains(t, p.stderr(), "watch /w/a: sh failed with exit code 3")
}

// However the changes are merged, the last run sees the last value.
func TestWatchMergesChanges(t *testing.T) {
	r := newRig(t)
	_, err := r.c.Create(t.Context(), "/w", nil)
	require.NoError(t, err)
	p := r.start("watch /w", `cat; echo`)
	p.line()
	for i := range 200 {
		_, err = r.c.Set(t.Context(), "/w", []byte(strconv.Itoa(i)), client.AnyVersion)
		require.NoError(t, err)
	}
	for p.line() != "199" {
	}
}

func TestBadCommandLines(t *testing.T) {
	server := "--server=" + clitest.ClosedPort(t)
	for line, want := range map[string]struct {
		code int
		text string
	}{
		"lock /a true":                 {2, "put -- before a command"},
		"watch /a /b":                  {2, "put -- before a command"},
		"lock /a --":                   {2, "expected a command"},
		"lock -- true":                 {2, "an argument is missing"},
		"register /a -- true":          {2, "an argument is missing"},
		"lock / -- true":               {2, "the path is /"},
		"lock /a/ -- true":             {2, "ends in a slash"},
		"elect /a/ -- true":            {2, "ends in a slash"},
		"elect /a/ --observe":          {1, "connection refused"},
		"lock /a --limit 0":            {2, "must be at least 1"},
		"lock /a --limit 2 --shared":   {2, "can't be used together"},
		"lock /a --wait=-1s":           {2, "must not be negative"},
		"elect /a --grace=-1s":         {2, "must not be negative"},
		"elect /a --observe -- true":   {2, "does not run a command"},
		"register /a b/c":              {2, "invalid member name"},
		"lock /a -- no-such-program":   {127, `cannot run "no-such-program"`},
		"register /a b -- ./nothing":   {127, "no such file"},
		"watch /a -- ./commands.go":    {126, "permission denied"},
		"lock /a --timeout 1m -- true": {1, "connection refused"},
	} {
		words := strings.Fields(line)
		got := clitest.Invoke(t, "", append([]string{words[0], server}, words[1:]...)...)
		require.Equal(t, want.code, got.Code, "%s: %s", line, got.Err)
		require.Contains(t, got.Err, want.text, line)
	}
}

func TestGraceIsComparedWithTheGrantedTimeout(t *testing.T) {
	p := newRig(t).start("lock /a --grace=10h --timeout=150h", "true")
	p.ends(0)
	require.Contains(t, p.stderr(), "maxSessionTimeout")
}

func TestScriptWithoutInterpreter(t *testing.T) {
	script := t.TempDir() + "/job" // written before the parallel tests fork, which would keep it busy
	require.NoError(t, os.WriteFile(script, []byte("echo $1; exit 3"), 0o700))
	require.Equal(t, "word\n", newRig(t).start("lock /a -- "+script+" word", "").ends(3))
}

func TestHoldersAndElectWait(t *testing.T) {
	r := newRig(t)
	require.Equal(t, "[]\n", r.start("holders /a --json", "").ends(0))
	r.start("elect /a --wait 0 --name ann", "").line()
	r.start("elect /a --name bob", "")
	r.await("/a", 2)
	require.Regexp(t, `\nholding +false +ann .*\nwaiting +false +bob .*\n$`, r.start("holders /a", "").ends(0))
	late := r.start("elect /a --wait 10ms --json", "true")
	late.ends(124)
	require.Contains(t, late.stderr(), `"code":"Locked"`)
}
