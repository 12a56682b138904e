package znodecmd

import (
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
