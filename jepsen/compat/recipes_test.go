//go:build zookeeper

package compat

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/client/recipe"
	"quoll/jepsen/cluster"
)

// Waits for a recipe. A broken one is acquired well within briefly, and a correct one never.
const (
	briefly   = 150 * time.Millisecond
	patiently = time.Minute
)

// party acquires and releases one recipe at a time. Kinds are mutex, read, write, semaphore (of
// two), election and group.
type party interface {
	acquire(kind, path string, wait time.Duration) bool
	release()
}

// foreign is Curator or kazoo in a child process. It answers each line with a line:
//
//	acquire KIND PATH MILLISECONDS    true or false; for a group, once the member "us" is visible
//	release                           true
//	leader PATH                       the leader's ID; its own is "them"
//	session                           the session's ID, after a round trip to a server
//	watch PATH                        true; sets a one-shot data watch, which in kazoo is a DataWatch
//	fired PATH MILLISECONDS           whether that watch has reported a change
type foreign struct {
	t   *testing.T
	in  io.Writer
	out *bufio.Reader
}

func startForeign(t *testing.T, argv ...string) *foreign {
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		cmd.Wait()
	})
	return &foreign{t, in, bufio.NewReader(out)}
}

func (f *foreign) ask(words ...any) string {
	fmt.Fprintln(f.in, words...)
	reply, err := f.out.ReadString('\n')
	assert.NoError(f.t, err, "%v", words)
	return strings.TrimSpace(reply)
}

func (f *foreign) acquire(kind, path string, wait time.Duration) bool {
	return f.ask("acquire", kind, path, wait.Milliseconds()) == "true"
}

func (f *foreign) release() { f.ask("release") }

// native is package recipe.
type native struct {
	t     *testing.T
	c     *client.Client
	opts  []recipe.Option
	lease *recipe.Lease
}

func (n *native) acquire(kind, path string, wait time.Duration) bool {
	ctx, cancel := context.WithTimeout(n.t.Context(), wait)
	defer cancel()
	var err error
	n.lease, err = map[string]func(context.Context) (*recipe.Lease, error){
		"mutex":     recipe.NewMutex(n.c, path, n.opts...).Lock,
		"read":      recipe.NewRWMutex(n.c, path, n.opts...).RLock,
		"write":     recipe.NewRWMutex(n.c, path, n.opts...).Lock,
		"semaphore": recipe.NewSemaphore(n.c, path, 2, n.opts...).Acquire,
		"election": func(ctx context.Context) (*recipe.Lease, error) {
			return recipe.NewElection(n.c, path, n.opts...).Campaign(ctx, "us")
		},
	}[kind](ctx)
	if err != nil {
		assert.ErrorIs(n.t, err, context.DeadlineExceeded)
	}
	return err == nil
}

func (n *native) release() { assert.NoError(n.t, n.lease.Release(n.t.Context())) }

// Our recipes exclude Curator's and kazoo's, and are excluded by them, on both servers.
func TestRecipes(t *testing.T) {
	curator := os.Getenv("CURATOR_CLASSPATH")
	require.NotEmpty(t, curator, "run this test with jepsen/compat/run recipes")
	for name, command := range map[string]func(string) []string{
		"quoll": cluster.Quoll(os.Getenv("QUOLL")), "zookeeper": cluster.ZooKeeper(os.Getenv("ZOOKEEPER_LIB")),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers, err := cluster.Start(cluster.Options{Dir: t.TempDir(), Size: 1, Command: command, Extra: []string{"forceSync=no"}})
			require.NoError(t, err)
			defer servers.Close()
			ctx, cancel := context.WithTimeout(t.Context(), patiently)
			defer cancel()
			require.NoError(t, servers.AwaitServing(ctx))
			addr := servers.Servers()[0]
			t.Run("curator", func(t *testing.T) {
				contend(t, addr, "/curator", startForeign(t, "java", "-XX:TieredStopAtLevel=1", "-cp", curator, "Contender", addr))
			})
			t.Run("kazoo", func(t *testing.T) {
				contend(t, addr, "/kazoo", startForeign(t, "/usr/bin/python3", "recipes/contender.py", addr), recipe.WithKazooLayout())
			})
		})
	}
}

func contend(t *testing.T, addr, root string, them *foreign, opts ...recipe.Option) {
	c, err := client.Connect(t.Context(), addr, client.WithSessionTimeout(30*time.Second))
	require.NoError(t, err)
	defer c.Close(t.Context())
	us, third := &native{t: t, c: c, opts: opts}, &native{t: t, c: c, opts: opts}
	for _, pair := range [][2]string{
		{"mutex", "mutex"}, {"write", "write"}, {"write", "read"}, {"read", "write"}, {"semaphore", "semaphore"}, {"election", "election"},
	} {
		t.Run(pair[0]+"-"+pair[1], func(t *testing.T) {
			path := root + "/" + pair[0] + "-" + pair[1]
			if pair[0] == "semaphore" { // leave one lease to compete for
				require.True(t, third.acquire("semaphore", path, patiently))
				defer third.release()
			}
			for _, p := range [][2]party{{us, them}, {them, us}} {
				require.True(t, p[0].acquire(pair[0], path, patiently))
				require.False(t, p[1].acquire(pair[1], path, briefly), "%T did not wait for %T", p[1], p[0])
				p[0].release()
			}
			// A kazoo 2.8 reader also waits for later writers, which deadlocks with any library's.
			if root != "/kazoo" || pair[1] != "read" {
				takeTurns(t, path, pair, us, them)
			}
		})
	}
	t.Run("read-read", func(t *testing.T) {
		for _, p := range [][2]party{{us, them}, {them, us}} {
			require.True(t, p[0].acquire("read", root+"/read", patiently) && p[1].acquire("read", root+"/read", patiently))
			p[0].release()
			p[1].release()
		}
	})
	t.Run("leader", func(t *testing.T) {
		path := root + "/leader"
		require.True(t, us.acquire("election", path, patiently))
		require.Equal(t, "us", them.ask("leader", path))
		us.release()
		require.True(t, them.acquire("election", path, patiently))
		defer them.release()
		leader, err := recipe.NewElection(c, path, opts...).Leader(t.Context())
		require.NoError(t, err)
		require.Equal(t, "them", leader.ID)
	})
	t.Run("group", func(t *testing.T) {
		group := recipe.NewGroup(c, root+"/group", opts...)
		_, err := group.Join(t.Context(), "us", nil)
		require.NoError(t, err)
		require.True(t, them.acquire("group", root+"/group", patiently))
		defer them.release()
		require.Eventually(t, func() bool {
			members, _ := group.Members(t.Context())
			_, found := members["them"]
			return found && len(members) == 2
		}, patiently, 10*time.Millisecond)
	})
}

// takeTurns has two parties compete, so that each must be woken by the other's release.
func takeTurns(t *testing.T, path string, kinds [2]string, parties ...party) {
	var holders atomic.Int32
	var wg sync.WaitGroup
	for i, p := range parties {
		wg.Go(func() {
			for range 15 {
				if !assert.True(t, p.acquire(kinds[i], path, patiently), "%T was never woken", p) {
					return
				}
				assert.EqualValues(t, 1, holders.Add(1), "two holders")
				time.Sleep(2 * time.Millisecond) // long enough for the other to queue
				holders.Add(-1)
				p.release()
			}
		})
	}
	wg.Wait()
}
