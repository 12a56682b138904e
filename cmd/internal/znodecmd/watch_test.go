package znodecmd

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
	"quoll/transport/client"
)

// A command that watches prints what happens until it is interrupted.
func TestWatch(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	w := clitest.Begin(t, "watch", "--server="+s.Server, "-R", "/a")
	w.Await(w.Err, "^watching /a; press Ctrl-C to stop$")
	s.Must("create /a")
	s.Must("create /a/b")
	s.Must("delete -r /a")
	for _, want := range []string{"NodeCreated /a", "NodeCreated /a/b", "NodeDeleted /a/b", "NodeDeleted /a"} {
		require.Equal(t, want, <-w.Out.Lines)
	}
	require.Zero(t, w.End(), w.Err)
}

// A read with --watch waits for the next change.
func TestReadAndWait(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	s.Must("create /a one")
	for _, c := range []struct{ read, shows, change, event string }{
		{"get", "^one$", "set /a two", `^NodeDataChanged /a$`},
		{"ls", "^zookeeper$", "create /b", `^NodeChildrenChanged /$`},
		{"stat", "^dataVersion = 1$", "delete /a", `^NodeDeleted /a$`},
	} {
		path := "/a"
		if c.read == "ls" {
			path = "/"
		}
		w := clitest.Begin(t, c.read, "--server="+s.Server, "-w", path)
		w.Await(w.Out, c.shows)
		s.Must(c.change)
		w.Await(w.Out, c.event)
		require.Zero(t, <-w.Code, w.Err)
	}
}

// The queue keeps the order, and its callback never waits.
func TestEventQueue(t *testing.T) {
	q := newEventQueue()
	for i := range 100 {
		q.add(client.Event{Zxid: int64(i)})
	}
	<-q.some
	all := q.take()
	require.Len(t, all, 100)
	require.EqualValues(t, 99, all[99].Zxid)
	require.Empty(t, q.take())
}

func TestWatchSince(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	s.Must("create /a")
	next := func(w *clitest.Command) (e event) {
		require.NoError(t, json.Unmarshal([]byte(<-w.Out.Lines), &e))
		return e
	}
	w := clitest.Begin(t, "watch", "--server="+s.Server, "--output=json", "/a")
	w.Await(w.Err, "^watching /a")
	s.Must("set /a 1")
	first := next(w)
	require.Zero(t, w.End(), w.Err)

	s.Must("create /a/b")
	for _, since := range []string{first.Zxid, first.Position} {
		w = clitest.Begin(t, "watch", "--server="+s.Server, "--output=json", "--since="+since, "/a")
		e := next(w)
		require.Equal(t, "NodeChildrenChanged /a", e.Type+" "+e.Path)
		require.Regexp(t, "^"+e.Zxid+`\.1@[0-9a-f]+$`, e.Position)
		require.Zero(t, w.End(), w.Err)
	}
	for _, since := range []string{"0x7", first.Zxid + "@2"} {
		code, out, errs := clitest.Do(t, "watch", "--server="+s.Server, "--since="+since, "/a")
		require.Equal(t, 1, code)
		require.Empty(t, out)
		require.Contains(t, errs, "too old")
	}
	code, _, errs := clitest.Do(t, "watch", "--server="+s.Server, "--since", "", "/a")
	require.Equal(t, 2, code, "an empty file of positions must not mean now")
	require.Contains(t, errs, "the value is empty")
}
