package datacmd

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// What was written while the log was being copied can be restored.
func TestArchiveCommand(t *testing.T) {
	s, dir := standalone(t)
	s.Must("create /a 1")
	archive := filepath.Join(t.TempDir(), "archive")
	ctx, cancel := context.WithCancel(t.Context())
	out := make(clitest.SignalWriter, 1)
	code := make(chan int)
	go func() {
		code <- clitest.Run([]string{"archive", dir, archive, "--every", "5ms"}, &cli.Console{Ctx: ctx, Out: out, Err: out})
	}()
	require.Contains(t, <-out, "archived up to zxid")
	s.Must("set /a 2")
	cancel()
	require.Zero(t, <-code)
	r := clitest.Invoke(t, "", "archive", "--once", dir, archive)
	require.Zero(t, r.Code, r.Err)
	require.Contains(t, r.Out, filepath.Join(archive, "run.000001"))
	restored := t.TempDir()
	r = clitest.Invoke(t, "", "restore", archive, restored)
	require.Zero(t, r.Code, r.Err)
	require.Equal(t, []string{"2"}, once(t, restored, "get /a"))
	r = clitest.Invoke(t, "", "archive", "--once", t.TempDir(), archive)
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "no Quoll data")
}
