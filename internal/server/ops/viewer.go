package ops

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"quoll/config"
	"quoll/replica"
	"quoll/transport/admin"
	"quoll/transport/fourletter"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// This file decides what four-letter words, the admin server and the metrics show to whom. A caller
// learns no name or size that the client port would refuse it, unless the server trusts it.

// disclosure holds what all viewers of a server share. It is immutable.
type disclosure struct {
	rules    *tree.Rules
	required []string       // the schemes of enforce.auth
	trusted  []netip.Prefix // in addition to this host

	needsCertificate bool // no client port accepts a connection without one
	migrating        bool // the server derived passwords when it started
	aliasKey         [32]byte
}

func newDisclosure(cfg *config.Config, options tree.Options, migrating bool) *disclosure {
	clientAuth := strings.ToLower(cfg.ClientTLS.ClientAuth)
	onlyTLS := cfg.ClientAddress == "" && cfg.SecureClientAddress != ""
	d := &disclosure{
		rules: tree.NewRules(options), required: cfg.RequireAuth, trusted: cfg.TrustedMonitors,
		needsCertificate: onlyTLS && clientAuth != "want" && clientAuth != "none",
		migrating:        migrating,
	}
	rand.Read(d.aliasKey[:])
	return d
}

// aliasPrefix starts with 0xff8, which no session's ID does.
const aliasPrefix = 0xff8 << 52

// alias returns what stands for a session's ID until the server restarts.
func (d *disclosure) alias(id uint64) uint64 {
	mac := hmac.New(sha256.New, d.aliasKey[:])
	_, _ = mac.Write(binary.BigEndian.AppendUint64(nil, id)) // it never fails
	return aliasPrefix | binary.BigEndian.Uint64(mac.Sum(nil))>>12
}

// viewer implements admin.Viewer for one request. Creating it takes no lock, because health checks
// have one too. It then locks the tree for one path or session at a time.
type viewer struct {
	s       *Service
	ids     []zab.AuthID
	trusted bool // it is shown everything
	connect bool // the client port would accept its connection

	sessions map[uint64]uint64 // the results of Session so far
	path     []byte            // reused by Path
}

func (s *Service) trustedViewer() *viewer { return &viewer{s: s, trusted: true, connect: true} }

func (s *Service) newViewer(from netip.Addr, local, connect bool, ids []zab.AuthID) *viewer {
	listed := slices.ContainsFunc(s.disclosure.trusted, func(p netip.Prefix) bool { return p.Contains(from) })
	if local || listed || isSuper(ids) {
		return s.trustedViewer()
	}
	return &viewer{s: s, ids: ids, connect: connect}
}

// wordViewer returns the viewer of a connection to the client port, which has these identities.
func (s *Service) wordViewer(from netip.Addr, ids []zab.AuthID) *viewer {
	return s.newViewer(from, admin.IsLocalAddress(from), true, ids)
}

// httpViewer returns the viewer of a request. Its address gives it no ip identity, because any web
// site that a user of that host visits could borrow it by DNS rebinding.
func (s *Service) httpViewer(r *http.Request) *viewer {
	c, local := admin.Identify(r)
	var ids []zab.AuthID
	if c.Digest != "" {
		ids, _ = s.authenticate(c.Address, c.Digest) // rejected credentials add no identity
	}
	if c.Certificate != nil {
		ids = append(ids, s.auth.Subject(c.Certificate)...)
	}
	connect := c.Certificate != nil || !s.disclosure.needsCertificate
	return s.newViewer(c.Address.Addr().Unmap().WithZone(""), local, connect, ids)
}

// ViewerOf implements admin.Discloser.
func (s *Service) ViewerOf(r *http.Request) admin.Viewer { return s.httpViewer(r) }

// Key implements admin.Viewer.
func (v *viewer) Key() string { return fmt.Sprintf("%t %t %q", v.trusted, v.connect, v.ids) }

// mayRead reports whether the viewer may read a znode with this ACL.
func (v *viewer) mayRead(acl []wire.ACL) bool {
	if v.trusted {
		return true
	}
	d := v.s.disclosure
	return v.connect && replica.Authenticated(v.ids, d.required) && d.rules.Check(acl, wire.PermRead, v.ids)
}

// Path implements admin.Viewer.
func (v *viewer) Path(path string) string {
	if v.access(path) == unlisted {
		return fourletter.Protected
	}
	return path
}

// access is what a viewer can find out about a path on the client port.
type access uint8

const (
	unlisted   access = iota // not even its name
	unreadable               // only its name
	missing                  // that it does not exist
	readable                 // also its size
)

// access reports every path as readable for a trusted viewer.
func (v *viewer) access(path string) (a access) {
	if v.trusted {
		return readable
	}
	v.path = append(v.path[:0], path...)
	v.s.loop.ReadTree(func(t *tree.Tree) {
		switch n, exists := t.Lookup(v.path); {
		case !t.Listable(v.path, v.mayRead):
			a = unlisted
		case !exists:
			a = missing
		case v.mayRead(t.ACL(n)):
			a = readable
		default:
			a = unreadable
		}
	})
	return a
}

// Session implements admin.Viewer.
func (v *viewer) Session(id uint64) uint64 {
	if v.trusted {
		return id
	}
	shown, known := v.sessions[id]
	if known {
		return shown
	}
	shown = id
	if v.s.derivedPassword(id) && v.s.rightOf(v.ids) < admin.MayAct {
		shown = v.s.disclosure.alias(id)
	}
	if v.sessions == nil {
		v.sessions = map[uint64]uint64{}
	}
	v.sessions[id] = shown
	return shown
}

// derivedPassword reports whether a session's password may follow from its ID. Such sessions outlast
// quoll migrate finish, and other servers may still be opening them.
func (s *Service) derivedPassword(id uint64) bool {
	var session tree.Session
	var global bool
	s.loop.ReadTree(func(t *tree.Tree) { session, global = t.Session(zab.SessionID(id)) })
	if !global { // it has ended, or is local to this process
		return s.disclosure.migrating
	}
	return session.Password == tree.DerivePassword(int64(id))
}
