package client_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

func TestParseServers(t *testing.T) {
	for text, want := range map[string][]string{ // the last one is the root
		"a:2181":                     {"a:2181", ""},
		"a":                          {"a:2181", ""},
		"a:1,b:2,c:3":                {"a:1", "b:2", "c:3", ""},
		" a:1, b , ,c:3,\n":          {"a:1", "b:2181", "c:3", ""},
		"a:1,b:2/app":                {"a:1", "b:2", "/app"},
		"a,/":                        {"a:2181", ""},
		"a/app/x/ ":                  {"a:2181", "/app/x"},
		"::1,[::2],[::3]:4,10.0.0.1": {"[::1]:2181", "[::2]:2181", "[::3]:4", "10.0.0.1:2181", ""},
	} {
		servers, root, err := client.ParseServers(text)
		require.NoError(t, err, text)
		require.Equal(t, want, append(servers, root), text)
	}
	for text, want := range map[string]string{
		"":                "no server given",
		" , ":             "no server given",
		"/app":            "no server given",
		"a:b":             `invalid port "b"`,
		"a:0":             `invalid port "0"`,
		"a:65536":         `invalid port "65536"`,
		"a:1:2":           "want HOST:PORT",
		"zk://a:1/app":    "without zk://",
		"a:1/app,b:1/app": "must appear once, after the last",
	} {
		_, _, err := client.ParseServers(text)
		require.ErrorContains(t, err, want, text)
	}
}

// A server that does not serve yet is asked again; one that never does costs the session's time-out.
func TestDialWaitsForServing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		down := &fakeServer{addr: "b", isDown: true}
		starting := &fakeServer{addr: "a", handshake: func(r wire.ConnectRequest) *wire.ConnectResponse {
			if time.Since(began) < 3*time.Second {
				return nil
			}
			return accept(r)
		}}
		c := dial(t, newNetwork(t, starting, down))
		require.Equal(t, "a", c.Server())
		require.Less(t, time.Since(began), 4*time.Second)

		never := &fakeServer{addr: "a", handshake: func(wire.ConnectRequest) *wire.ConnectResponse { return nil }}
		began = time.Now()
		_, err := client.Dial(t.Context(), client.Options{
			Servers: []string{"a", "b"}, Dial: newNetwork(t, never, down).dial, SessionTimeout: 5 * time.Second,
		})
		require.ErrorIs(t, err, client.ErrNotServing)
		require.InDelta(t, 5, time.Since(began).Seconds(), 0.1)
	})
}

// A client with a root knows paths below it, and the server gets and tells whole ones.
func TestRoot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var events []client.Event
		a := &fakeServer{addr: "a"}
		a.handle = func(r request) []byte {
			b := wire.ReplyHeader{Xid: r.Xid, Zxid: 1}.Append(wire.BeginFrame(nil))
			switch r.Op {
			case wire.OpCreate:
				b = jute.AppendString(b, "/app/x7")
			case wire.OpGetEphemerals:
				b = wire.AppendStrings(b, []string{"/app/x7", "/app/e"})
			case wire.OpMulti:
				b = wire.MultiEnd.Append((&wire.MultiResult{Op: wire.OpCreate, Path: []byte("/app/m")}).Append(b))
			case wire.OpSync:
				for _, path := range []string{"/app", "/app/x7"} {
					event := wire.WatcherEvent{Type: wire.EventNodeDeleted, State: wire.StateSyncConnected, Path: []byte(path)}
					frame := wire.ReplyHeader{Xid: wire.XidNotification, Zxid: 1}.Append(wire.BeginFrame(nil))
					_, _ = a.conns[0].Write(wire.EndFrame(event.Append(frame), 0))
				}
				b = jute.AppendString(b, "/app")
			default:
			}
			return wire.EndFrame(b, 0)
		}
		c := dial(t, newNetwork(t, a), func(o *client.Options) {
			o.Root = "/app"
			o.OnEvent = func(e client.Event) { events = append(events, e) }
		})
		path, err := c.Create(t.Context(), "/x", nil, nil, wire.PersistentSequential)
		require.NoError(t, err)
		require.Equal(t, "/x7", path)
		ephemerals, err := c.Ephemerals(t.Context(), "/")
		require.NoError(t, err)
		require.Equal(t, []string{"/x7", "/e"}, ephemerals)
		results, err := c.Multi(t.Context(), wire.MultiOp{Op: wire.OpCreate, Path: []byte("/m")})
		require.NoError(t, err)
		require.Equal(t, "/m", string(results[0].Path))
		_, err = c.Sync(t.Context(), "/")
		require.NoError(t, err)
		require.Equal(t, []string{"", "/", "/x7"}, []string{events[0].Path, events[1].Path, events[2].Path})
		require.NoError(t, c.Delete(t.Context(), "/", wire.AnyVersion)) // which a server refuses: nobody deletes its root

		var asked []string
		for _, r := range a.got() {
			d := jute.NewDecoder(r.body)
			if r.Op == wire.OpMulti {
				var h wire.MultiHeader
				h.Decode(&d)
			}
			asked = append(asked, d.String())
		}
		require.Equal(t, []string{"/app/x", "/app/", "/app/m", "/app", "/"}, asked)
	})
}

// A znode that is created while a tree is being deleted goes with it, and one that cannot be seen is named.
func TestDeleteAllMeetsOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		children := map[string][]string{"/t": {"a"}}
		refusals := []wire.Code{wire.NotEmpty, wire.OK}
		a := &fakeServer{addr: "a"}
		a.handle = func(r request) []byte {
			b := wire.ReplyHeader{Xid: r.Xid, Zxid: 1}.Append(wire.BeginFrame(nil))
			d := jute.NewDecoder(r.body)
			if r.Op == wire.OpGetChildren {
				path := d.String()
				if path == "/t/hidden" {
					return wire.EndFrame(wire.FailReply(b, 0, wire.NoAuth), 0)
				}
				return wire.EndFrame(wire.AppendStrings(b, children[path]), 0)
			}
			code := refusals[0]
			refusals = refusals[1:]
			var o wire.MultiOp
			for ops := wire.NewMultiReader(&d, wire.OpMulti); ops.Next(&o); {
				if code != wire.OK && string(o.Path) != "/t/a" {
					b = wire.AppendMultiError(b, code)
				} else {
					b = (&wire.MultiResult{Op: wire.OpDelete}).Append(b)
				}
			}
			children["/t"] = []string{"a", "new"}
			return wire.EndFrame(wire.MultiEnd.Append(b), 0)
		}
		c := dial(t, newNetwork(t, a))
		deleted, err := c.DeleteAll(t.Context(), "/t")
		require.NoError(t, err)
		require.Equal(t, 3, deleted)

		children["/t"], refusals = []string{"hidden"}, []wire.Code{wire.NotEmpty}
		_, err = c.DeleteAll(t.Context(), "/t")
		require.EqualError(t, err, "getChildren /t/hidden: not authorized")
	})
}

// A tool's znode is told apart from those of tools that were killed, by the clock of the servers.
func TestScratch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hour := time.Hour.Milliseconds()
		znodes := map[string]struct {
			data  string
			ctime int64
		}{
			"/tools/a-killed": {"30m0s", hour}, "/tools/a-runs": {"3h0m0s", hour}, "/tools/a-kept": {"", hour}, "/tools/b-killed": {"1m0s", hour},
		}
		a := &fakeServer{addr: "a"}
		a.handle = func(r request) []byte {
			b := wire.ReplyHeader{Xid: r.Xid, Zxid: 1}.Append(wire.BeginFrame(nil))
			d := jute.NewDecoder(r.body)
			path := d.String()
			switch r.Op {
			case wire.OpCreate:
				b = jute.AppendString(b, path)
			case wire.OpExists:
				b = (&wire.Stat{Ctime: 2 * hour}).Append(b)
			case wire.OpGetChildren2:
				b = (&wire.Stat{}).Append(wire.AppendStrings(b, []string{"a-killed", "a-runs", "a-kept", "b-killed"}))
			case wire.OpGetData:
				b = (&wire.Stat{Ctime: znodes[path].ctime}).Append(jute.AppendString(b, znodes[path].data))
			default:
			}
			return wire.EndFrame(b, 0)
		}
		made, stale, err := dial(t, newNetwork(t, a)).Scratch(t.Context(), "/tools/a-", time.Minute)
		require.NoError(t, err)
		require.Regexp(t, "^/tools/a-[0-9a-z]+$", made)
		require.Equal(t, []string{"/tools/a-killed"}, stale)
	})
}
