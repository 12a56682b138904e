package znodecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/client"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/quolltest"
	transport "quoll/transport/client"
	"quoll/transport/memnet"
)

// watchWorld is a server in virtual time, a client that writes to it, and the link of quoll watch.
type watchWorld struct {
	*testing.T
	network *memnet.Network
	writer  *client.Client
	rate    atomic.Int64 // bytes per second to quoll watch; 0 means no limit
}

// inWatchWorld runs test with a server that keeps so many changes, or none if that is negative.
func inWatchWorld(t *testing.T, history int, test func(*watchWorld)) {
	synctest.Test(t, func(t *testing.T) {
		w := &watchWorld{T: t, network: memnet.New()}
		quolltest.Start(t, 1, func(cfg *quoll.Config) {
			cfg.Network, cfg.ClientAddress = w.network.Host("s"), "s:2181"
			cfg.WatchHistory, cfg.Logger = history, slog.New(slog.DiscardHandler)
		})
		var err error
		w.writer, err = client.Connect(t.Context(), "s:2181",
			client.WithTransport(func(o *transport.Options) { o.Dial = w.network.Host("writer").Dial }))
		require.NoError(t, err)
		defer w.writer.Close(t.Context())
		test(w)
	})
}

func (w *watchWorld) Listen(addr string) (net.Listener, error) {
	return w.network.Host("app").Listen(addr)
}

func (w *watchWorld) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := w.network.Host("app").Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return slowConn{conn, &w.rate}, nil
}

type slowConn struct {
	net.Conn
	rate *atomic.Int64
}

func (c slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), 4096)])
	if rate := c.rate.Load(); rate > 0 {
		time.Sleep(time.Duration(n) * time.Second / time.Duration(rate))
	}
	return n, err
}

func (w *watchWorld) watch(args ...string) *clitest.Command {
	return clitest.BeginOn(w.T, w, append([]string{"watch", "--server=s:2181", "--timeout=4s"}, args...)...)
}

// create creates a znode, and returns the flag that watches from there.
func (w *watchWorld) create(path string) (since string) {
	_, err := w.writer.Create(w.Context(), path, nil)
	require.NoError(w, err)
	stat, err := w.writer.Stat(w.Context(), path)
	require.NoError(w, err)
	return fmt.Sprint("--since=", uint64(stat.Czxid))
}

func (w *watchWorld) set(path string, times int) {
	for range times {
		_, err := w.writer.Set(w.Context(), path, nil, client.AnyVersion)
		require.NoError(w, err)
	}
}

// outage cuts quoll watch off for d, and calls meanwhile at the start.
func (w *watchWorld) outage(d time.Duration, meanwhile func()) {
	w.network.Partition("app", "s")
	w.network.Break("app", "s")
	meanwhile()
	time.Sleep(d)
	w.network.Heal("app", "s")
}

func (w *watchWorld) next(c *clitest.Command) (e event) {
	require.NoError(w, json.Unmarshal([]byte(<-c.Out.Lines), &e), c.Err)
	return e
}

const (
	noneMissed = "reconnected; no change was missed"
	someMissed = "reconnected; changes made while disconnected are not reported"
)

func TestWatchSaysWhatAReconnectHasMissed(t *testing.T) {
	for history, notices := range map[int][]string{16: {noneMissed, someMissed, noneMissed}, -1: {someMissed, someMissed}} {
		inWatchWorld(t, history, func(w *watchWorld) {
			w.create("/a")
			c := w.watch("--json", "/a")
			require.Equal(w, "watching /a; press Ctrl-C to stop", <-c.Err.Lines)
			for i, notice := range notices {
				w.outage(time.Second, func() { w.set("/a", 1+40*(i%2)) })
				require.Equal(w, notice, <-c.Err.Lines)
				if notice == noneMissed {
					require.Equal(w, "NodeDataChanged", w.next(c).Type)
				}
				w.create(fmt.Sprint("/a/", i))
				e := w.next(c)
				require.Equal(w, "NodeChildrenChanged /a", e.Type+" "+e.Path)
				require.NotEmpty(w, e.Zxid)
				require.Equal(w, history > 0, e.Position != "")
			}
			w.outage(10*time.Second, func() {})
			require.Equal(w, cli.ExitFailure, <-c.Code, "without --since, it ends with its session")
			require.Contains(w, <-c.Err.Lines, "session expired")
			require.Empty(w, <-c.Out.Lines)
		})
	}
}

func TestWatchSinceOutlivesItsSession(t *testing.T) {
	inWatchWorld(t, 16, func(w *watchWorld) {
		c := w.watch(w.create("/a"), "-R", "/a")
		c.Await(c.Err, "^watching /a")
		const expired = "session expired; opening a new one"
		w.outage(10*time.Second, func() { w.create("/a/b") })
		require.Contains(w, c.Err.String(), expired, "before it has reconnected")
		require.Contains(w, <-c.Err.Lines, expired)
		require.Equal(w, noneMissed, <-c.Err.Lines)
		require.Equal(w, "NodeCreated /a/b", <-c.Out.Lines)

		w.outage(10*time.Second, func() { w.set("/a", 40) })
		require.Equal(w, cli.ExitFailure, <-c.Code)
		require.Contains(w, <-c.Err.Lines, expired)
		require.Regexp(w, `cannot report the changes after 0x\S+: too old: the server no longer has them`, <-c.Err.Lines)
		require.Empty(w, <-c.Out.Lines)
	})
}

// The replay takes longer than the session timeout. More changes arrive meanwhile, and the connection breaks.
func TestWatchSinceOnASlowLink(t *testing.T) {
	inWatchWorld(t, 100_000, func(w *watchWorld) {
		path := "/" + strings.Repeat("x", 10_000)
		since := w.create(path)
		w.set(path, 100)
		w.rate.Store(100_000)
		c := w.watch(since, "--json", path)
		positions := map[string]bool{}
		for i := range 150 {
			positions[w.next(c).Position] = true
			if i < 50 {
				w.set(path, 1)
			} else if i == 70 {
				w.network.Break("app", "s")
			}
		}
		require.Len(w, positions, 150)
		c.Await(c.Err, "^watching /")
		require.Zero(w, c.End(), c.Err)
		require.Empty(w, <-c.Out.Lines)
		require.Empty(w, <-c.Err.Lines)
	})
}

func TestWatchProgress(t *testing.T) {
	inWatchWorld(t, 16, func(w *watchWorld) {
		since := w.create("/other")
		plain, text, c := w.watch(since, "/a"), w.watch("--progress", "/a"), w.watch(since, "--progress", "--json", "/a")
		for _, each := range []*clitest.Command{plain, text, c} {
			each.Await(each.Err, "^watching /a")
		}
		w.set("/other", 40)
		time.Sleep(4 * time.Second)
		require.Zero(w, plain.End()+text.End()+c.End())
		require.Empty(w, plain.Out.String())
		require.Regexp(w, `^(Progress /a 0x[0-9a-f]+@[0-9a-f]+\n)+$`, text.Out.String())
		var last event
		for line := range c.Out.Lines {
			before := last
			require.NoError(w, json.Unmarshal([]byte(line), &last))
			require.Equal(w, "Progress /a", last.Type+" "+last.Path)
			require.NotEqual(w, before, last)
		}

		w.create("/a")
		c = w.watch("--since="+last.Position, "/a")
		require.Equal(w, "NodeCreated /a", <-c.Out.Lines)
		require.Zero(w, c.End())
	})
}

func TestWatchNeedsAHistoryForPositions(t *testing.T) {
	inWatchWorld(t, -1, func(w *watchWorld) {
		for _, flag := range []string{w.create("/a"), "--progress"} {
			c := w.watch(flag, "/a")
			require.Equal(w, cli.ExitFailure, <-c.Code)
			require.Contains(w, <-c.Err.Lines, "the server keeps no history of changes")
		}
		require.Equal(w, cli.ExitUsage, <-w.watch("--progress", "/a", "--", "true").Code)
	})
}
