package steps

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// escaped writes the paths in a trace as strace -xx does, and gives each line the time of began.
func escaped(trace string) string {
	trace = regexp.MustCompile(`(?m)^\d+ `).ReplaceAllString(trace, "${0}100.000007 ")
	return regexp.MustCompile(`</[^>]*>|"[^"]*"`).ReplaceAllStringFunc(trace, func(path string) string {
		text := path[:1]
		for _, b := range []byte(path[1 : len(path)-1]) {
			text += fmt.Sprintf(`\x%02x`, b)
		}
		return text + path[len(path)-1:]
	})
}

var began = time.Unix(100, 7000)

func newParser() *parser {
	return &parser{dirs: []string{"/s/data"}, cwd: func(string) string { return "/s" }, unfinished: map[string]Step{}}
}

const sample = `7 fsync(5</s/data/a b) = 0>) = 0
7 fsync(5</s/database/a>) = 0
7 fdatasync(5</s/data/log> <unfinished ...>
8 rename("data/x.tmp", "data/x") = 0 (DELAYED)
9 +++ exited with 0 +++
7 <... fdatasync resumed>)    = 0 <1.500000>
7 unlink("/s/data/absent") = -1 ENOENT (No such file or directory)
7 unlink("elsewhere") = 0
7 renameat2(AT_FDCWD</tmp>, "new", 4</s/data>, "state", 0) = 0
7 unlinkat(4</s/data/old>, "1", 0) = 0
7 ftruncate(5</s/data/log>, 0) = 0
7 fsync(4</s/data>) = 0
7 openat(AT_FDCWD</s>, "data/read", O_RDONLY) = 3</s/data/read>
7 openat(AT_FDCWD</s>, "data/state", O_WRONLY|O_CREAT|O_TRUNC, 0666) = 3</s/data/state>
7 creat("data/old", 0666) = 3</s/data/old>
7 fsync(4</s/data/killed>) = ?
`

func TestParser(t *testing.T) {
	p := newParser()
	p.feed([]byte(escaped(sample)))
	step := func(call, file, to string, preceding int, took time.Duration) Step {
		return Step{call, file, to, preceding, began, began.Add(took)}
	}
	require.Equal(t, []Step{
		step(Fsync, "a b) = 0", "", 0, 0),
		step(Rename, "x.tmp", "x", 1, 0),
		step(Fsync, "log", "", 1, 1500*time.Millisecond),
		step(Rename, "new", "state", 3, 0),
		step(Delete, "old/1", "", 4, 0),
		step(Truncate, "log", "", 5, 0),
		step(Fsync, ".", "", 6, 0),
		step(Open, "state", "", 7, 0),
		step(Open, "old", "", 8, 0),
	}, p.done)
	require.Equal(t, "[fsync killed]", fmt.Sprint(p.inProgress()))

	p = newParser()
	held := []Step{{Call: Fsync, File: "held", Began: began}}
	p.feed([]byte(escaped(`7 fsync(4</s/data/held>`)))
	require.Equal(t, held, p.inProgress())
	p.feed([]byte(escaped(" <unfinished ...>\n8 fsync(4</s/data/other>) = 0\n")))
	require.Equal(t, held, p.inProgress())
}

// The result does not depend on how the output is divided.
func FuzzParser(f *testing.F) {
	f.Add([]byte(escaped(sample)), uint8(3))
	f.Fuzz(func(t *testing.T, trace []byte, size uint8) {
		whole, pieces := newParser(), newParser()
		whole.feed(trace)
		for len(trace) > 0 {
			n := min(len(trace), int(size)+1)
			pieces.feed(trace[:n])
			pieces.inProgress()
			trace = trace[n:]
		}
		require.Equal(t, whole.done, pieces.done)
	})
}

func TestAttachment(t *testing.T) {
	const one, gone = "strace: Process 7 attached with 3 threads\n", "strace: attach: ptrace(PTRACE_SEIZE, 8): No such process\n"
	for messages, want := range map[string]bool{"": false, one: false, one + one: true, one + gone: true, gone + gone: false} {
		attached, err := attachment(messages, 2, false)
		require.NoError(t, err)
		require.Equal(t, want, attached, messages)
	}
	_, err := attachment(gone+gone, 2, true)
	require.ErrorContains(t, err, "No such process")
}

// Stop releases a process that is being held, and leaves it without a tracer.
func TestStopReleases(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		t.Skip("needs strace")
	}
	dir := t.TempDir()
	server := exec.CommandContext(t.Context(), "sh", "-c", "read go; : > a; mv a b; grep TracerPid /proc/self/status")
	var out strings.Builder
	server.Dir, server.Stdout = dir, &out
	in, err := server.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, server.Start())

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	tracer, err := Trace(ctx, []int{server.Process.Pid}, dir, Options{After: 30 * time.Minute})
	if err != nil && strings.Contains(err.Error(), "may not attach") {
		t.Skip(err)
	}
	require.NoError(t, err)
	defer tracer.Stop()
	before := time.Now()
	require.NoError(t, in.Close())
	for len(tracer.Steps()) == 0 {
		select {
		case <-tracer.Changed():
		case <-ctx.Done():
			t.Fatal("no step")
		}
	}
	require.Equal(t, "rename a", tracer.Steps()[0].String())
	require.WithinRange(t, tracer.Steps()[0].Ended, before.Truncate(time.Microsecond), time.Now())
	require.FileExists(t, dir+string(os.PathSeparator)+"b")

	tracer.Stop()
	require.NoError(t, server.Wait())
	require.Equal(t, []string{"TracerPid:", "0"}, strings.Fields(out.String()))
}
