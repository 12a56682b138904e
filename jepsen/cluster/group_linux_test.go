package cluster

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// wrapper is a Launcher whose server is the grandchild of a shell.
type wrapper struct{}

func (wrapper) Prepare(*Node) ([]string, error) {
	return []string{"sh", "-c", `sh -c 'sleep 1000 & echo $! > p; mv p pid; wait'; exit`}, nil
}

func (wrapper) Ready(_ context.Context, n *Node) error {
	_, err := os.Stat(filepath.Join(n.Dir, "pid"))
	return err
}

func (wrapper) Leads(context.Context, *Node) bool { return true }

// Signals reach a server that its start script does not exec.
func TestProcessGroup(t *testing.T) {
	dir := t.TempDir()
	c, err := Start(Options{Dir: dir, Size: 1, Launcher: wrapper{}})
	t.Cleanup(c.Close)
	require.NoError(t, err)
	require.NoError(t, c.AwaitServing(t.Context()))
	text, err := os.ReadFile(filepath.Join(dir, "s1", "pid"))
	require.NoError(t, err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	require.NoError(t, err)
	require.Contains(t, c.Pids(0), pid)
	group := c.Pid(0)

	c.Pause(0)
	require.Eventually(t, func() bool {
		stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
		return strings.Contains(string(stat), ") T ")
	}, time.Minute, time.Millisecond)
	require.True(t, alive(pid, group))
	c.Kill(0)
	require.False(t, alive(pid, group))
	require.NoError(t, c.Failed())
}
