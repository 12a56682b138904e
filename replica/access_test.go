package replica_test

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/session"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
	"quoll/tree"
	"quoll/zab"
)

type encoder = func([]byte) []byte

// accessRule is the permission that ZooKeeper 3.9.6 requires for an operation.
type accessRule struct {
	needs    wire.Perm // any one of these; 0: none, and the reply may depend on no znode
	onParent bool
	request  func(w *accessWorld, path string) encoder
	echo     func(w *accessWorld, c *replica.Conn, path string) []byte // the reply's body if needs is 0
}

func fixed(request func(path string) encoder) func(*accessWorld, string) encoder {
	return func(_ *accessWorld, path string) encoder { return request(path) }
}

func noBody(*accessWorld, string) encoder { return nil }

func creating(modes ...wire.CreateMode) accessRule {
	return accessRule{needs: wire.PermCreate, onParent: true, request: func(w *accessWorld, path string) encoder {
		// The other creates ignore the trailing TTL.
		r := wire.CreateTTLRequest{Path: []byte(path), ACL: w.acl(), Flags: oneOf(w, modes...), TTLMs: 1}
		return r.Append
	}}
}

var (
	reading = accessRule{needs: wire.PermRead, request: func(w *accessWorld, path string) encoder {
		return oneOf(w, plain, watched)(path)
	}}
	findingWatches = accessRule{request: func(w *accessWorld, path string) encoder {
		return (&wire.WatcherRequest{Path: []byte(path), Type: 1 + w.Int32N(5)}).Append
	}}
	replaying = accessRule{request: func(w *accessWorld, _ string) encoder {
		some := func() []string { return []string{w.path(), w.path()}[:w.IntN(3)] }
		since := oneOf(w, 0, int64(w.s.peer.Tree().Applied()))
		r := wire.SetWatchesRequest{
			RelativeZxid: since, Data: some(), Exist: some(), Child: some(), Persistent: some(), PersistentRecursive: some(),
		}
		return r.Append2 // setWatches ignores the trailing lists
	}}
)

// accessRules must have an entry for every operation that a client may send. The entries of multi
// and multiRead stand for the rules of the operations inside them.
var accessRules = map[wire.Op]accessRule{
	wire.OpCreate:          creating(wire.Persistent, wire.Ephemeral),
	wire.OpCreate2:         creating(wire.Persistent, wire.Ephemeral),
	wire.OpCreateContainer: creating(wire.Container),
	wire.OpCreateTTL:       creating(wire.PersistentTTL),
	wire.OpDelete:          {needs: wire.PermDelete, onParent: true, request: fixed(func(p string) encoder { return deletion(p, -1) })},
	wire.OpSetData:         {needs: wire.PermWrite, request: fixed(func(p string) encoder { return setData(p, "x", -1) })},
	wire.OpSetACL: {needs: wire.PermAdmin, request: func(w *accessWorld, path string) encoder {
		return (&wire.SetACLRequest{Path: []byte(path), ACL: w.acl(), Version: -1}).Append
	}},
	wire.OpMulti:     {},
	wire.OpMultiRead: {},

	wire.OpExists: reading, wire.OpGetData: reading, wire.OpGetChildren: reading, wire.OpGetChildren2: reading,
	wire.OpGetAllChildrenNumber: reading,
	wire.OpGetACL:               {needs: wire.PermRead | wire.PermAdmin, request: fixed(onPath)},

	wire.OpSetWatches: replaying, wire.OpSetWatches2: replaying,
	wire.OpCheckWatches: findingWatches, wire.OpRemoveWatches: findingWatches,
	wire.OpAddWatch: {
		request: func(w *accessWorld, path string) encoder {
			return (&wire.AddWatchRequest{Path: []byte(path), Mode: w.Int32N(2)}).Append
		},
		echo: func(*accessWorld, *replica.Conn, string) []byte { return jute.AppendInt(nil, 0) },
	},
	wire.OpSync: {
		request: fixed(onPath),
		echo:    func(_ *accessWorld, _ *replica.Conn, path string) []byte { return jute.AppendString(nil, path) },
	},
	wire.OpGetEphemerals: {request: func(*accessWorld, string) encoder { return onPath("/") }, echo: (*accessWorld).ownEphemerals},
	wire.OpWhoAmI:        {request: noBody, echo: (*accessWorld).whoAmI},
	wire.OpAuth:          {request: func(w *accessWorld, _ string) encoder { return auth("digest", oneOf(w, "ann:a", "bob:b")) }},
	wire.OpSASL: {
		request: func(*accessWorld, string) encoder { return (&wire.TokenRecord{Token: []byte("eve")}).Append },
		echo:    func(*accessWorld, *replica.Conn, string) []byte { return jute.AppendBuffer(nil, nil) },
	},
	wire.OpReconfig: {request: func(*accessWorld, string) encoder { return (&wire.ReconfigRequest{ConfigID: -1}).Append }},
	wire.OpPing:     {request: noBody}, wire.OpCloseSession: {request: noBody},
}

// nameLogin is a SASL mechanism whose only token is the user's name.
type nameLogin struct{}

func (nameLogin) Next(token []byte) ([]byte, []zab.AuthID, error) {
	return nil, []zab.AuthID{{Scheme: zab.SchemeSASL, ID: string(token)}}, nil
}

var (
	accessPaths = []string{"/a", "/b", "/a/x", "/a/y", "/b/x"}
	ann         = wire.ACL{Scheme: zab.SchemeDigest, ID: tree.GenerateDigest("", "ann:a")}
	principals  = []wire.ACL{
		ann,
		{Scheme: zab.SchemeDigest, ID: tree.GenerateDigest("", "bob:b")},
		{Scheme: zab.SchemeSASL, ID: "eve"},
		{Scheme: zab.SchemeWorld, ID: "anyone"},
	}
)

// accessWorld is a server whose clients send random requests, one at a time.
type accessWorld struct {
	*rand.Rand
	t       *testing.T
	s       *bareServer
	clients [4]*replica.Conn // the first is the super user
	lastID  session.ConnID
	nowMs   int64
	covered map[string]bool
}

func oneOf[T any](w *accessWorld, from ...T) T { return from[w.IntN(len(from))] }

func (w *accessWorld) path() string { return oneOf(w, accessPaths...) }

func (w *accessWorld) acl() (acl []wire.ACL) {
	for range 1 + w.IntN(2) {
		entry := oneOf(w, principals...)
		entry.Perms = wire.Perm(w.IntN(32))
		acl = append(acl, entry)
	}
	return acl
}

// acls returns the ACL of every znode that exists.
func (w *accessWorld) acls() map[string][]wire.ACL {
	all, t := map[string][]wire.ACL{}, w.s.peer.Tree()
	for _, p := range append([]string{"/"}, accessPaths...) {
		if n, ok := t.Lookup([]byte(p)); ok {
			all[p] = t.ACL(n)
		}
	}
	return all
}

func permits(acl []wire.ACL, perm wire.Perm, c *replica.Conn) bool {
	return slices.Contains(c.Auth, zab.AuthID{Scheme: zab.SchemeSuper}) || slices.ContainsFunc(acl, func(e wire.ACL) bool {
		return e.Perms&perm != 0 && (e.Scheme == zab.SchemeWorld || slices.Contains(c.Auth, zab.AuthID{Scheme: e.Scheme, ID: e.ID}))
	})
}

func (w *accessWorld) ownEphemerals(c *replica.Conn, _ string) []byte {
	own, t := []string{}, w.s.peer.Tree()
	t.EachEphemeral(c.Session, func(p []byte) bool {
		n, _ := t.Lookup(p)
		require.Equal(w.t, c.Session, t.Stat(n).EphemeralOwner)
		own = append(own, string(p))
		return true
	})
	return wire.AppendStrings(nil, own)
}

func (w *accessWorld) whoAmI(c *replica.Conn, _ string) []byte {
	r := wire.WhoAmIResponse{Identities: []wire.ClientInfo{}}
	for _, id := range c.Auth {
		r.Identities = append(r.Identities, wire.ClientInfo{Scheme: id.Scheme, User: id.ID[:min(len(id.ID), len("ann"))]})
	}
	return r.Append(nil)
}

// client returns the connection in a slot, and replaces it first if it has ended.
func (w *accessWorld) client(slot int) *replica.Conn {
	if c := w.clients[slot]; c != nil && !c.Close {
		return c
	} else if c != nil {
		w.s.peer.Drop(c)
	}
	w.lastID++
	c := w.s.connect(w.lastID)
	w.s.frame(c, (&wire.ConnectRequest{TimeoutMs: oneOf[int32](w, 400, 60_000)}).Append(nil))
	w.s.advance()
	w.s.reads(c)
	if slot == 0 {
		c.AddAuth([]zab.AuthID{{Scheme: zab.SchemeSuper}})
	}
	w.clients[slot] = c
	return c
}

// observe runs act, checks every event that it causes, and returns the reply, if there is one.
func (w *accessWorld) observe(act func()) (reply wire.ReplyHeader, body jute.Decoder) {
	before := w.acls()
	act()
	after := w.acls()
	for _, c := range w.clients {
		if c == nil {
			continue
		}
		headers, bodies := w.s.said(w.t, c)
		for i, h := range headers {
			if h.Xid != wire.XidNotification {
				reply, body = h, bodies[i]
				continue
			}
			var e wire.WatcherEvent
			e.Decode(&bodies[i])
			replayed := h.Zxid == -1
			w.covered[fmt.Sprint(e.Type, " replayed=", replayed)] = true
			acl, exists := after[string(e.Path)]
			if !exists && replayed && e.Type == wire.EventNodeDeleted {
				continue // exists reports NoNode to anyone, too
			} else if !exists {
				acl = before[string(e.Path)]
			}
			require.True(w.t, permits(acl, wire.PermRead, c), "%v of %s with ACL %v reached %v", e.Type, e.Path, acl, c.Auth)
		}
	}
	return reply, body
}

// send sends one request and checks its reply.
func (w *accessWorld) send(c *replica.Conn, op wire.Op) {
	p, inner := w.path(), op
	rule := accessRules[op]
	var encode encoder
	switch op {
	case wire.OpMulti:
		inner = oneOf(w, wire.OpCreate, wire.OpCreate2, wire.OpDelete, wire.OpSetData, wire.OpCheck)
	case wire.OpMultiRead:
		inner = oneOf(w, wire.OpGetData, wire.OpGetChildren)
	default:
		encode = rule.request(w, p)
	}
	if inner != op {
		if rule = accessRules[inner]; inner == wire.OpCheck {
			rule = reading
		}
		encode = wiretest.Multi(wire.MultiOp{Op: inner, Path: []byte(p), ACL: w.acl(), Version: -1})
	}
	target := p
	if rule.onParent {
		target = path.Dir(p)
	}
	acl, exists := w.acls()[target]
	c.Login = nameLogin{}
	reply, d := w.observe(func() { w.s.do(c, op, encode) })
	code := reply.Code
	var result wire.MultiResult
	if inner != op && result.Decode(&d) && result.Op == wire.OpError {
		code = result.Code
		require.False(w.t, result.Decode(&d))
	}
	what := fmt.Sprintf("%v/%v of %s by %v, ACL %v", op, inner, p, c.Auth, acl)
	switch {
	case rule.needs == 0 && rule.echo != nil:
		require.Equal(w.t, rule.echo(w, c, p), d.Rest(), what)
	case rule.needs == 0:
		require.Empty(w.t, d.Rest(), what)
	case !exists || !permits(acl, rule.needs, c):
		require.Equal(w.t, map[bool]wire.Code{true: wire.NoAuth, false: wire.NoNode}[exists], code, what)
		require.Empty(w.t, d.Rest(), what)
	case op == wire.OpGetACL && !permits(acl, wire.PermAdmin, c):
		require.NotContains(w.t, string(d.Rest()), ann.ID, what)
	default:
		require.NotEqual(w.t, wire.NoAuth, code, what)
	}
	w.covered[fmt.Sprint(op, " ", code)] = true
}

// serveWithSASL returns a standalone server that accepts ACLs of the scheme sasl.
func serveWithSASL(t *testing.T) *bareServer {
	s := newBareServer(t, 1)
	cfg := barePeerConfig(1, s.peer.Zab().Ensemble(), 8)
	cfg.Tree.SASL = true
	s.advance()
	s.start(cfg)
	for range 5 {
		s.peer.Tick(&s.act)
		s.advance()
	}
	require.True(t, s.peer.Serving())
	return s
}

// clientOps returns the operations that the server implements, found by sending it every opcode.
func clientOps(t *testing.T) (ops []wire.Op) {
	s := serveAlone(t)
	for op := wire.Op(-128); op < 256; op++ {
		c := s.hello(session.ConnID(op+1000), nil)
		s.advance()
		s.reads(c)
		s.do(c, op, nil)
		replies, _ := s.said(t, c)
		require.Equal(t, op.Known(), replies[0].Code != wire.Unimplemented, "%v: the server and wire.Op.Known disagree", op)
		if op.Known() {
			require.Contains(t, accessRules, op, "add the permission that %v requires to accessRules", op)
			ops = append(ops, op)
		}
	}
	return ops
}

// No reply and no event reveals anything about a znode to a client that lacks the permission that
// ZooKeeper 3.9.6 requires.
func TestNothingLeaksWithoutPermission(t *testing.T) {
	ops, covered := clientOps(t), map[string]bool{}
	for seed := range uint64(60) {
		w := &accessWorld{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, s: serveWithSASL(t), covered: covered}
		for range 400 {
			switch n := w.IntN(100); {
			case n == 0: // sessions expire, and the reaper deletes containers and TTL znodes
				for range 60 {
					w.observe(func() {
						w.nowMs += 10
						w.s.peer.Clock(w.nowMs)
						w.s.peer.Tick(&w.s.act)
						w.s.advance()
					})
				}
			case n < 30:
				w.send(w.client(0), oneOf(w, wire.OpCreate, wire.OpCreateContainer, wire.OpDelete, wire.OpSetData, wire.OpSetACL))
			default:
				w.send(w.client(1+w.IntN(3)), oneOf(w, ops...))
			}
		}
	}
	for _, op := range ops {
		if accessRules[op].needs != 0 || op == wire.OpMulti || op == wire.OpMultiRead {
			require.True(t, covered[fmt.Sprint(op, " ", wire.OK)] && covered[fmt.Sprint(op, " ", wire.NoAuth)], "%v was not covered", op)
		}
	}
	for e := wire.EventNodeCreated; e <= wire.EventNodeChildrenChanged; e++ {
		require.True(t, covered[fmt.Sprint(e, " replayed=true")] && covered[fmt.Sprint(e, " replayed=false")], "%v was not covered", e)
	}
}
