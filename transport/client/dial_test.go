package client_test

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

func (n *network) dials() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.dialed)
}

// A client that is cut off ends its session one timeout after it sent the last answered request,
// however late the reply arrived. Without the option it waits for a server's verdict.
func TestExpireLocally(t *testing.T) {
	for _, on := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			a := &fakeServer{addr: "a", handle: func(r request) []byte {
				time.Sleep(time.Second)
				return ok(r, 1)
			}}
			var last client.Event
			c := dial(t, newNetwork(t, a), func(o *client.Options) {
				o.ExpireLocally, o.OnEvent = on, func(e client.Event) { last = e }
			})
			time.Sleep(100 * time.Millisecond)
			sent := time.Now()
			require.NoError(t, c.Delete(t.Context(), "/x", wire.AnyVersion))
			a.crash()
			select {
			case <-c.Done():
				require.True(t, on)
				require.Equal(t, 9*time.Second, time.Since(sent))
				require.ErrorIs(t, c.Err(), client.ErrSessionExpired)
				require.Equal(t, wire.StateExpired, last.State)
			case <-time.After(time.Minute):
				require.False(t, on)
			}
			time.Sleep(2 * time.Second) // the fake server's last reply
		})
	}
}

// Backoff applies to servers that refuse connections and to those that drop them at once.
func TestBackoff(t *testing.T) {
	for _, drops := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			a := &fakeServer{addr: "a"}
			n := newNetwork(t, a)
			dial(t, n, func(o *client.Options) {
				o.Servers, o.MaxRetryPause = []string{"a"}, time.Second
				o.OnEvent = func(e client.Event) {
					if e.State == wire.StateSyncConnected {
						a.crash()
					} else if drops {
						a.start()
					}
				}
			})
			time.Sleep(20 * time.Second)
			require.InDelta(t, 37, len(n.dials()), 12)
		})
	}
}

func TestShuffle(t *testing.T) {
	n := newNetwork(t, &fakeServer{addr: "a"}, &fakeServer{addr: "b"})
	servers, chosen := []string{"a", "b"}, map[string]bool{}
	for range 64 {
		chosen[dial(t, n, func(o *client.Options) { o.Servers, o.Shuffle = servers, true }).Server()] = true
	}
	require.Len(t, chosen, 2)
	require.Equal(t, []string{"a", "b"}, servers, "the caller's slice")
}

// Every address of a name is tried, and the name is resolved again for each reconnection
// (go-zookeeper issue 107).
func TestNamesAreResolvedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		noQuorum := &fakeServer{addr: "192.0.2.1:2181", handshake: func(wire.ConnectRequest) *wire.ConnectResponse { return nil }}
		old, moved := &fakeServer{addr: "192.0.2.2:2181"}, &fakeServer{addr: "192.0.2.3:2181"}
		n := newNetwork(t, noQuorum, old, moved)
		answers := make(chan []string, 2)
		answers <- []string{"2001:db8::1", "192.0.2.1", "192.0.2.2"}
		answers <- []string{"192.0.2.3"}
		c := dial(t, n, func(o *client.Options) {
			o.Servers = []string{"zk:2181"}
			o.Resolve = func(context.Context, string) ([]string, error) { return <-answers, nil }
		})
		old.crash()
		synctest.Wait()
		require.Equal(t, []string{noQuorum.addr, old.addr, moved.addr}, n.dials())
		require.Equal(t, "zk:2181", c.Server())
	})
}

// slowClose is a connection whose Close blocks, as a TLS connection's does on a full socket.
type slowClose struct{ net.Conn }

func (c slowClose) Close() error {
	time.Sleep(5 * time.Second)
	return c.Conn.Close()
}

func TestCloseKeepsItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, &fakeServer{addr: "a", handle: silent})
		c := dial(t, n, func(o *client.Options) {
			o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := n.dial(ctx, addr)
				return slowClose{conn}, err
			}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		require.ErrorIs(t, c.Close(ctx), context.DeadlineExceeded)
		require.Equal(t, time.Second, time.Since(began))
		time.Sleep(time.Minute)
	})
}

// No path reaches a znode outside the root.
func TestRootConfines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &fakeServer{addr: "a"}
		n, ctx := newNetwork(t, a), t.Context()
		c := dial(t, n, func(o *client.Options) { o.Root = "/app" })
		for _, path := range []string{"2", "", "/../app2", "//x"} {
			_, create := c.Create(ctx, path, nil, nil, wire.PersistentSequential)
			_, _, read := c.Data(ctx, path)
			_, multi := c.Multi(ctx, wire.MultiOp{Op: wire.OpDelete, Path: []byte(path)})
			_, all := c.DeleteAll(ctx, path)
			_, stats := c.Stats(ctx, []string{path})
			for _, err := range []error{c.Delete(ctx, path, wire.AnyVersion), create, read, multi, all, stats} {
				require.ErrorIs(t, err, wire.BadArguments, "%q", path)
			}
		}
		require.Empty(t, a.got())

		_, _ = c.Create(ctx, "/", nil, nil, wire.PersistentSequential)
		_, _ = c.Ephemerals(ctx, "")
		require.Len(t, a.got(), 2)
		for _, r := range a.got() {
			d := jute.NewDecoder(r.body)
			require.Equal(t, "/app/", d.String())
		}
		_, err := client.Dial(ctx, client.Options{Servers: []string{"a"}, Dial: n.dial, Root: "app"})
		require.ErrorContains(t, err, "invalid chroot")
	})
}

// The root counts toward the size of DeleteAll's requests: the fake server drops oversized ones.
func TestDeleteAllUnderALongRoot(t *testing.T) {
	root := "/" + strings.Repeat("r", 4000)
	a := &fakeServer{addr: "a", handle: func(r request) []byte {
		b := wire.ReplyHeader{Xid: r.Xid, Zxid: 1}.Append(wire.BeginFrame(nil))
		d := jute.NewDecoder(r.body)
		switch {
		case r.Op == wire.OpMulti:
			b = wire.MultiEnd.Append((&wire.MultiResult{Op: wire.OpDelete}).Append(b))
		case r.Op == wire.OpGetChildren && d.String() == root+"/t":
			b = wire.AppendStrings(b, slices.Repeat([]string{"child"}, 300))
		default:
			b = wire.AppendStrings(b, nil)
		}
		return wire.EndFrame(b, 0)
	}}
	synctest.Test(t, func(t *testing.T) {
		deleted, err := dial(t, newNetwork(t, a), func(o *client.Options) { o.Root = root }).DeleteAll(t.Context(), "/t")
		require.NoError(t, err)
		require.Equal(t, 301, deleted)
	})
}

func TestSlowNamesAreTriedLast(t *testing.T) {
	for other, want := range map[string]string{"good:1": "good:1 250ms", "down:1": "slow:1 1.25s"} {
		synctest.Test(t, func(t *testing.T) {
			began, n := time.Now(), newNetwork(t, &fakeServer{addr: "slow:1"}, &fakeServer{addr: "good:1"})
			c := dial(t, n, func(o *client.Options) {
				o.Servers = []string{"slow:1", other}
				o.Resolve = func(ctx context.Context, host string) ([]string, error) {
					if host == "slow" {
						select {
						case <-ctx.Done():
						case <-time.After(time.Second):
						}
					}
					return []string{host}, ctx.Err()
				}
			})
			require.Equal(t, want, c.Server()+" "+time.Since(began).String())
		})
	}
}
