package replica_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
	"quoll/zab"
)

// lateClient replays its watches before it authenticates. The znode /s exists, and only the owner's
// identities may access it.
type lateClient struct {
	t        *testing.T
	s        *bareServer
	owner, c *replica.Conn
	seen     int64
}

var ownersOnly = []wire.ACL{
	{Perms: wire.PermAll, Scheme: ann.Scheme, ID: ann.ID},
	{Perms: wire.PermAll, Scheme: zab.SchemeSASL, ID: "ann"},
	{Perms: wire.PermAll, Scheme: zab.SchemeHost, ID: "ann.example"},
}

func newLateClient(t *testing.T) *lateClient {
	s := serveWithSASL(t)
	l := &lateClient{t: t, s: s, owner: s.hello(1, nil), c: s.hello(2, nil)}
	s.advance()
	s.reads(l.c)
	s.do(l.owner, wire.OpAuth, auth("digest", "ann:a"))
	l.create("/s")
	l.seen = int64(s.peer.Tree().Applied())
	return l
}

func (l *lateClient) create(path string) {
	l.s.do(l.owner, wire.OpCreate, wiretest.CreateACL(path, "", wire.Persistent, ownersOnly))
}

func (l *lateClient) set(path string)    { l.s.do(l.owner, wire.OpSetData, setData(path, "x", -1)) }
func (l *lateClient) delete(path string) { l.s.do(l.owner, wire.OpDelete, deletion(path, -1)) }

func (l *lateClient) setACL(path string, acl []wire.ACL) {
	l.s.do(l.owner, wire.OpSetACL, (&wire.SetACLRequest{Path: []byte(path), ACL: acl, Version: -1}).Append)
}

func (l *lateClient) replay(r wire.SetWatchesRequest) {
	r.RelativeZxid = l.seen
	for _, list := range []*[]string{&r.Data, &r.Exist, &r.Child, &r.Persistent, &r.PersistentRecursive} {
		*list = append([]string{}, *list...)
	}
	l.s.do(l.c, wire.OpSetWatches2, r.Append2)
}

func (l *lateClient) authenticate() { l.s.do(l.c, wire.OpAuth, auth("digest", "ann:a")) }

// watcher sends checkWatches or removeWatches and returns the reply's code.
func (l *lateClient) watcher(op wire.Op, path string, kind int32) wire.Code {
	l.gets()
	l.s.do(l.c, op, (&wire.WatcherRequest{Path: []byte(path), Type: kind}).Append)
	replies, _ := l.s.said(l.t, l.c)
	return replies[0].Code
}

func (l *lateClient) events() (events []string) {
	headers, bodies := l.s.said(l.t, l.c)
	for i, h := range headers {
		if h.Xid == wire.XidNotification {
			var e wire.WatcherEvent
			e.Decode(&bodies[i])
			events = append(events, fmt.Sprintf("%v %s", e.Type, e.Path))
		}
	}
	return events
}

// gets asserts which events have arrived since the last call.
func (l *lateClient) gets(want ...string) {
	l.t.Helper()
	require.Equal(l.t, want, l.events())
}

// However a connection gains READ, it then receives each event once, whether the change came before
// or after its setWatches.
func TestWithheldEventsFollowAuthentication(t *testing.T) {
	s, n := []string{"/s"}, []string{"/n"}
	changes := map[string]struct {
		watches wire.SetWatchesRequest
		change  func(l *lateClient)
	}{
		"NodeDataChanged /s":     {wire.SetWatchesRequest{Data: s}, func(l *lateClient) { l.set("/s") }},
		"NodeChildrenChanged /s": {wire.SetWatchesRequest{Child: s}, func(l *lateClient) { l.create("/s/x") }},
		"NodeCreated /n":         {wire.SetWatchesRequest{Exist: n}, func(l *lateClient) { l.create("/n") }},
	}
	logins := map[string]func(l *lateClient){
		"digest": (*lateClient).authenticate,
		"sasl": func(l *lateClient) {
			l.c.Login = nameLogin{}
			l.s.do(l.c, wire.OpSASL, (&wire.TokenRecord{Token: []byte("ann")}).Append)
		},
		"host": func(l *lateClient) {
			l.c.AddAuth([]zab.AuthID{{Scheme: zab.SchemeHost, ID: "ann.example"}})
			l.s.do(l.c, wire.OpPing, nil)
		},
	}
	for event, x := range changes {
		for scheme, login := range logins {
			for _, when := range []string{"before", "after"} {
				t.Run(event+" "+when+" "+scheme, func(t *testing.T) {
					l := newLateClient(t)
					if when == "before" {
						x.change(l)
					}
					l.replay(x.watches)
					if when == "after" {
						x.change(l)
					}
					l.s.do(l.c, wire.OpAuth, auth("digest", "ann:wrong"))
					l.gets()
					login(l)
					l.gets(event)
					l.set("/s")
					l.set("/n")
					l.create("/s/y")
					l.s.do(l.c, wire.OpAuth, auth("digest", "bob:b"))
					l.gets()
				})
			}
		}
	}
}

func TestWithheldWatches(t *testing.T) {
	s := []string{"/s"}
	for name, story := range map[string]func(l *lateClient){
		"a watch that missed nothing stays armed": func(l *lateClient) {
			l.replay(wire.SetWatchesRequest{Data: s})
			l.authenticate()
			l.gets()
			l.set("/s")
			l.gets("NodeDataChanged /s")
		},
		"a deletion replaces the withheld change": func(l *lateClient) {
			l.set("/s")
			l.replay(wire.SetWatchesRequest{Data: s})
			l.delete("/s")
			l.gets()
			l.authenticate()
			l.gets("NodeDeleted /s")
		},
		"a znode that is already gone needs no permission": func(l *lateClient) {
			l.delete("/s")
			l.replay(wire.SetWatchesRequest{Child: s})
			l.gets("NodeDeleted /s")
		},
		"a znode that came and went is not revealed, and is still watched": func(l *lateClient) {
			l.replay(wire.SetWatchesRequest{Exist: []string{"/n"}})
			l.create("/n")
			l.delete("/n")
			l.authenticate()
			l.gets()
			l.create("/n")
			l.gets("NodeCreated /n")
		},
		"the ACL at the time of authentication decides": func(l *lateClient) {
			l.set("/s")
			l.replay(wire.SetWatchesRequest{Data: s})
			l.setACL("/s", ownersOnly[1:])
			l.authenticate()
			l.gets()
		},
		"a live event spends the withheld one": func(l *lateClient) {
			l.set("/s")
			l.replay(wire.SetWatchesRequest{Data: s})
			l.setACL("/s", wire.OpenACL)
			l.set("/s")
			l.gets("NodeDataChanged /s")
			l.authenticate()
			l.gets()
		},
		"removeWatches cancels only the watch that it names": func(l *lateClient) {
			l.replay(wire.SetWatchesRequest{Data: s, Child: s})
			l.set("/s")
			l.create("/s/x")
			require.Equal(l.t, wire.OK, l.watcher(wire.OpCheckWatches, "/s", wire.WatcherData), "NoWatcher would reveal the change")
			require.Equal(l.t, wire.OK, l.watcher(wire.OpRemoveWatches, "/s", wire.WatcherData))
			require.Equal(l.t, wire.NoWatcher, l.watcher(wire.OpCheckWatches, "/s", wire.WatcherData))
			l.authenticate()
			l.gets("NodeChildrenChanged /s")
		},
		"persistent watches report only what follows authentication": func(l *lateClient) {
			l.replay(wire.SetWatchesRequest{Persistent: s, PersistentRecursive: []string{"/"}})
			l.set("/s")
			l.create("/s/x")
			l.authenticate()
			l.gets()
			l.set("/s/x")
			l.gets("NodeDataChanged /s/x")
		},
	} {
		t.Run(name, func(t *testing.T) { story(newLateClient(t)) })
	}
}

// Repeating a watch costs nothing, and a watch that is removed stays silent.
func TestEveryWithheldWatchIsRemembered(t *testing.T) {
	l := newLateClient(t)
	path := func(i int) string { return fmt.Sprint("/", i, strings.Repeat("x", 512<<10-100)) }
	for i := range 10 {
		l.create(path(i))
		l.replay(wire.SetWatchesRequest{Exist: []string{path(i)}})
		retained := l.c.Retained()
		l.replay(wire.SetWatchesRequest{Exist: []string{path(i)}})
		require.Equal(t, retained, l.c.Retained())
	}
	require.Equal(t, wire.OK, l.watcher(wire.OpRemoveWatches, path(0), wire.WatcherAny))
	l.authenticate()
	var delivered string
	for _, e := range l.events() {
		delivered += strings.TrimPrefix(e, "NodeCreated /")[:1]
	}
	require.Equal(t, "123456789", delivered)
}

// exhaustedAccount has no memory for a connection's state.
type exhaustedAccount struct{ replica.Account }

func (exhaustedAccount) MayRetain() bool { return false }

// longPath needs more memory than a connection may retain without asking.
var longPath = "/" + strings.Repeat("x", 8<<10)

// A client that stayed connected would wait forever for the event, and so would one that resumed from
// the zxid of a reply.
func TestWithheldWatchWithoutMemoryEndsTheConnection(t *testing.T) {
	l := newLateClient(t)
	l.create(longPath)
	l.c.Account = exhaustedAccount{}
	l.replay(wire.SetWatchesRequest{Data: []string{longPath}})
	require.True(t, l.c.Close)
	require.Zero(t, l.c.Unread())
}

// A watch on a missing znode costs the connection only if it could otherwise lose its event.
func TestWatchThatIsNotRemembered(t *testing.T) {
	for name, x := range map[string]struct {
		before func(l *lateClient) // the authentication
		closed bool
	}{
		"nothing happens":        {func(*lateClient) {}, false},
		"its creation is denied": {func(l *lateClient) { l.create(longPath) }, true},
		"after another identity": {func(l *lateClient) {
			l.s.do(l.c, wire.OpAuth, auth("digest", "bob:b"))
			l.create(longPath)
		}, true},
		"after the remembered watches have gone": {func(l *lateClient) {
			l.watcher(wire.OpRemoveWatches, "/s", wire.WatcherAny)
			l.watcher(wire.OpRemoveWatches, "/n", wire.WatcherAny)
			l.create(longPath)
		}, true},
		"its creation is reported": {func(l *lateClient) {
			l.s.do(l.owner, wire.OpCreate, wiretest.CreateACL(longPath, "", wire.Persistent, wire.OpenACL))
		}, false},
		"a remembered creation is denied": {func(l *lateClient) { l.create("/n") }, false},
		"another change is denied":        {func(l *lateClient) { l.create("/s/x") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLateClient(t)
			l.c.Account = exhaustedAccount{}
			s := []string{"/s"}
			l.replay(wire.SetWatchesRequest{Data: s, Exist: []string{"/n", longPath}, Persistent: s})
			l.c.Account = nil
			x.before(l)
			require.False(t, l.c.Close, "a client that never authenticates stays")
			l.authenticate()
			require.Equal(t, x.closed, l.c.Close)
		})
	}
}

// The connection may end for one watch while others wait for yet another identity. The client then
// gets all events on its next connection, which resumes from the zxid of its last reply.
func TestEventsSurviveTheEndOfTheConnection(t *testing.T) {
	l := newLateClient(t)
	watches := wire.SetWatchesRequest{Data: []string{"/s"}, Exist: []string{longPath}}
	l.set("/s")
	l.c.Account = exhaustedAccount{}
	l.replay(watches)
	l.create(longPath)
	l.c.AddAuth([]zab.AuthID{{Scheme: zab.SchemeHost, ID: "bob.example"}})
	l.s.do(l.c, wire.OpExists, wiretest.ReadAndWatch("/"))
	require.True(t, l.c.Close)
	replies, _ := l.s.said(t, l.c)
	for _, h := range replies {
		l.seen = max(l.seen, h.Zxid)
	}

	l.c = l.s.hello(3, l.c)
	l.s.advance()
	l.s.reads(l.c)
	l.replay(watches)
	l.authenticate()
	l.gets("NodeDataChanged /s", "NodeCreated "+longPath)
}

// A host stops charging for a connection when it drops it, but may keep it until its watches are gone.
func TestDroppedConnectionRetainsNoWatches(t *testing.T) {
	l := newLateClient(t)
	l.replay(wire.SetWatchesRequest{Exist: []string{"/missing"}})
	require.Positive(t, l.c.Retained())
	l.s.peer.Drop(l.c)
	require.Zero(t, l.c.Retained())
}
