package znodecmd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport/wire"
)

func TestResultStandsIfTheSessionCannotBeClosed(t *testing.T) {
	const remain = "ephemeral znodes may remain"
	for _, c := range []struct {
		command, input string
		code           int
		stderr         string
	}{
		{command: "create /a"},
		{command: "ls /"},
		{command: "txn", input: "delete /zookeeper"},
		{command: "shell", input: "create /a"},
		{command: "shell", input: "create /a\nquit"},
		{command: "shell", input: "create /a\nclose"},
		{command: "zkcli", input: "ls /\nquit"},
		{command: "shell", input: "create -e /a", stderr: remain},
		{command: "shell", input: "create -e /a\nquit", stderr: remain},
		{command: "shell", input: "create -e /a\nclose", code: cli.ExitFailure, stderr: remain},
		{command: "create /a/b", code: cli.ExitFailure, stderr: "/a"},
	} {
		t.Run(c.command+" "+c.input, func(t *testing.T) {
			f := clitest.StartFake(t)
			f.Mu.Lock()
			f.DieAt = wire.OpCloseSession
			f.Mu.Unlock()

			r := clitest.Invoke(t, c.input+"\n", append(strings.Fields(c.command), "--server", f.Addr)...)
			require.Equal(t, 1, f.Counted(wire.OpCloseSession), r.Err)
			require.Equal(t, c.code, r.Code, r.Err)
			require.Contains(t, r.Err, c.stderr)
			require.Equal(t, c.stderr == "", r.Err == "", r.Err)
		})
	}
}

func TestWatchEndsWellIfTheSessionCannotBeClosed(t *testing.T) {
	inWatchWorld(t, 100, func(w *watchWorld) {
		watch := clitest.BeginOn(w.T, w, "watch", "/", "--server=s:2181")
		watch.Await(watch.Err, "watching")
		w.network.Partition("app", "s")
		require.Zero(w, watch.End(), watch.Err)
	})
}
