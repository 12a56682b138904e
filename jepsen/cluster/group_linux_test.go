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
type wrapper struct{ prefix string }

func (w wrapper) Prepare(*Node) ([]string, error) {
	return []string{"sh", "-c", w.prefix + ` sh -c 'sleep 1000 & echo $! > p; mv p pid; wait'; exit`}, nil
}

func (wrapper) Ready(_ context.Context, n *Node) error {
	_, err := os.Stat(filepath.Join(n.Dir, "pid"))
	return err
}

func (wrapper) Leads(context.Context, *Node) bool { return true }

func startWrapped(t *testing.T, w wrapper) (c *Cluster, pid int) {
	t.Helper()
	dir := t.TempDir()
	c, err := Start(Options{Dir: dir, Size: 1, Launcher: w})
	t.Cleanup(c.Close)
	require.NoError(t, err)
	require.NoError(t, c.AwaitServing(t.Context()))
	text, err := os.ReadFile(filepath.Join(dir, "s1", "pid"))
	require.NoError(t, err)
	pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
	require.NoError(t, err)
	return c, pid
}

// Signals reach a server that its start script does not exec.
func TestProcessGroup(t *testing.T) {
	c, pid := startWrapped(t, wrapper{})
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

// A child in a session of its own is traced and killed with the server.
func TestChildLeavesGroup(t *testing.T) {
	c, pid := startWrapped(t, wrapper{prefix: "setsid"})
	child, live := readStatus(pid)
	require.True(t, live)
	t.Cleanup(child.kill)
	require.NotEqual(t, c.Pid(0), child.group)
	require.Contains(t, c.Pids(0), pid)

	c.Kill(0)
	require.False(t, alive(pid, child.group))
}

func TestFamily(t *testing.T) {
	table := []status{{3, 90, 3}, {50, 1, 50}, {51, 50, 50}, {60, 1, 60}, {61, 60, 61}, {90, 51, 90}}
	members, strays := family(table, 50)
	require.Equal(t, []int{50, 51}, members)
	require.Equal(t, []status{{90, 51, 90}, {3, 90, 3}}, strays)
}
