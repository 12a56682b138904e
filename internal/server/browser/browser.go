// Package browser serves the data of the admin page's read-only znode browser.
//
// Invariants:
//
//   - A viewer sees nothing that a client with the same identities could not read. The replica
//     decides; this package checks no permissions itself.
//   - The time spent under the tree lock does not depend on the number of children.
//   - No other web site can read a response, not even by DNS rebinding.
package browser

import (
	"bytes"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"quoll/internal/contention"
	"quoll/replica"
	"quoll/transport/web"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

const (
	pageSize     = 100      // children, and lock contenders, per response
	maxData      = 64 << 10 // bytes shown of a znode's data
	maxContender = 200      // bytes shown of a contender's data
)

// Browser is the handler of POST /znode. Its form values are path, and for the children, prefix and
// after.
type Browser struct {
	Serving  func() bool                                                // whether clients may read
	ReadTree func(read func(*tree.Tree))                                // locks the tree for reading
	Inspect  func([]zab.AuthID, []byte) (replica.Inspection, wire.Code) // called inside ReadTree
	Views    replica.ViewTable
	Digest   func(from netip.AddrPort, credentials string) ([]zab.AuthID, bool)
	Subject  func(*x509.Certificate) []zab.AuthID
	Hosts    []string // this server's names

	listing sync.Mutex // keeps viewers of large znodes from using more than one CPU
}

// znode is a response. Sessions and zxids are strings, because they exceed JavaScript's numbers.
type znode struct {
	Stat     [][2]string `json:"stat"`
	ACL      []string    `json:"acl"`
	Owner    string      `json:"owner"` // the session of an ephemeral znode
	Readable bool        `json:"readable"`
	Data     content     `json:"data"`
	Notices  []string    `json:"notices,omitempty"`

	Children   []string    `json:"children"`
	Matches    int         `json:"matches"` // children with the prefix
	Offset     int         `json:"offset"`  // how many of them precede Children
	Queue      []contender `json:"queue"`
	Contenders int         `json:"contenders"`
	Mixed      bool        `json:"mixed"` // some contenders in Queue may not wait for each other
}

// content is the beginning of a znode's data.
type content struct {
	Text   string `json:"text"`
	Binary bool   `json:"binary"` // Text is in hexadecimal
	Size   int    `json:"size"`
	Shown  int    `json:"shown"`
}

// isBinary also recognizes data that happens to be valid UTF-8, such as a small big-endian number.
func isBinary(data []byte) bool {
	const controlsInText = "\t\n\r\x1b"
	return !utf8.Valid(data) ||
		bytes.ContainsFunc(data, func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune(controlsInText, r) })
}

// hexLine formats binary data for a row of a list.
func hexLine(data []byte) string { return fmt.Sprintf("%#x", data) }

func newContent(data []byte, limit int, toHex func([]byte) string) content {
	n := min(len(data), limit)
	for n < len(data) && n > limit-utf8.UTFMax && !utf8.RuneStart(data[n]) {
		n--
	}
	if isBinary(data[:n]) {
		return content{Text: toHex(data[:n]), Binary: true, Size: len(data), Shown: n}
	}
	return content{Text: string(data[:n]), Size: len(data), Shown: n}
}

// ServeHTTP implements http.Handler. Errors are plain text.
func (b *Browser) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	z, status, reason := b.respond(r)
	if z == nil {
		http.Error(w, reason, status)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(z) // an error means that the client is gone
}

func (b *Browser) respond(r *http.Request) (z *znode, status int, reason string) {
	ambient := b.ambientIdentities(r)
	digest, ok := b.credentials(r)
	switch {
	case new(http.CrossOriginProtection).Check(r) != nil:
		return nil, http.StatusForbidden, "Other web sites may not read znodes."
	case !b.ownHost(r):
		return nil, http.StatusForbidden, "This server does not know the host name in the URL. Use its IP address, the name in its server.N line, or HTTPS."
	case !ok:
		return nil, http.StatusUnauthorized, "The credentials were rejected: the browser needs HTTP Basic credentials, and the digest scheme enabled on the server."
	case r.ParseForm() != nil || !strings.HasPrefix(r.Form.Get("path"), "/"):
		return nil, http.StatusBadRequest, "The path must start with a slash."
	case !b.Serving():
		return nil, http.StatusServiceUnavailable, "This server serves no reads: it has no leader, or its disk is behind the quorum's."
	}
	path := r.Form.Get("path")
	switch z, code := b.read(slices.Concat(ambient, digest), path, r.Form.Get("prefix"), r.Form.Get("after")); code {
	case wire.OK:
		// Like ZooKeeper, the digest scheme accepts any password, so only an ACL can tell a wrong one.
		if digest != nil && b.readable(ambient, path) {
			z.Notices = append(z.Notices,
				"This znode is readable without signing in, so it does not show whether the password is right.")
		}
		return z, http.StatusOK, ""
	case wire.NoNode:
		return nil, http.StatusNotFound, "This znode does not exist."
	case wire.NoAuth:
		if digest != nil {
			return nil, http.StatusForbidden,
				"These credentials do not open this znode: the password is wrong, or its ACL does not let this user read it."
		}
		return nil, http.StatusForbidden, "The ACL of this znode does not allow you to read it. Sign in as a user that it names."
	default:
		return nil, http.StatusUnauthorized, "This server requires authentication. Sign in, or present a client certificate; SASL is not available here."
	}
}

// ownHost reports whether the request names this server. Under any other name it may come from a
// site that has pointed its DNS record here, which TLS rules out.
func (b *Browser) ownHost(r *http.Request) bool {
	host := (&url.URL{Host: r.Host}).Hostname()
	_, err := netip.ParseAddr(host)
	return r.TLS != nil || err == nil || host == "localhost" || slices.ContainsFunc(b.Hosts, func(own string) bool { return strings.EqualFold(own, host) })
}

// ambientIdentities returns what the client port would give a viewer who has not signed in. A
// proxy's address does not count as the viewer's.
func (b *Browser) ambientIdentities(r *http.Request) (ids []zab.AuthID) {
	proxied := web.Forwarded(r)
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err == nil && !proxied {
		ids = append(ids, zab.AuthID{Scheme: zab.SchemeIP, ID: from.Addr().Unmap().WithZone("").String()})
	}
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 && !proxied {
		ids = append(ids, b.Subject(r.TLS.PeerCertificates[0])...)
	}
	return ids
}

// credentials returns the identities of a viewer who has signed in.
func (b *Browser) credentials(r *http.Request) (ids []zab.AuthID, ok bool) {
	user, password, basic := r.BasicAuth()
	if !basic {
		return nil, r.Header.Get("Authorization") == ""
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // it is only logged
	return b.Digest(from, user+":"+password)
}

func (b *Browser) readable(ids []zab.AuthID, path string) (ok bool) {
	b.ReadTree(func(*tree.Tree) {
		found, _ := b.Inspect(ids, []byte(path)) // empty on failure
		ok = found.Readable
	})
	return ok
}

// read lists the children from a frozen view, after it has released the tree lock.
func (b *Browser) read(ids []zab.AuthID, path, prefix, after string) (z *znode, code wire.Code) {
	b.listing.Lock()
	defer b.listing.Unlock()
	var found replica.Inspection
	var view *tree.View
	children := map[string]tree.List{} // of path, and of the other parents of its contenders
	z = &znode{Children: []string{}, Queue: []contender{}}
	b.ReadTree(func(t *tree.Tree) {
		found, code = b.Inspect(ids, []byte(path))
		z.Data, z.Readable = newContent(found.Data, maxData, hex.Dump), found.Readable
		if z.Readable && found.Stat.NumChildren > 0 {
			view = b.Views.Take(t)
			for _, parent := range contention.Parents(path) {
				if other, _ := b.Inspect(ids, []byte(parent)); other.Readable {
					children[parent] = view.Children([]byte(parent), wire.ListAll)
				}
			}
		}
	})
	if code != wire.OK {
		return nil, code
	}
	z.Stat, z.Owner = statRows(&found.Stat), owner(&found.Stat)
	for _, entry := range found.ACL {
		z.ACL = append(z.ACL, entry.Text())
	}
	if view != nil {
		z.list(children[path], []byte(prefix), []byte(after))
		byParent := map[string]candidates{}
		for parent, list := range children {
			byParent[parent] = candidatesAmong(list)
		}
		b.Views.Drop(view)
		b.describeQueue(z, ids, path, byParent)
	}
	return z, wire.OK
}

func owner(s *wire.Stat) string {
	if s.EphemeralOwner == 0 {
		return ""
	}
	return fmt.Sprintf("%#x", uint64(s.EphemeralOwner))
}

// statRows uses the names that zkCli prints.
func statRows(s *wire.Stat) [][2]string {
	zxid := func(z zab.Zxid) string { return fmt.Sprintf("%#x", uint64(z)) }
	date := func(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05 UTC") }
	return [][2]string{
		{"ctime", date(s.Ctime)},
		{"mtime", date(s.Mtime)},
		{"cZxid", zxid(s.Czxid)},
		{"mZxid", zxid(s.Mzxid)},
		{"pZxid", zxid(s.Pzxid)},
		{"dataVersion", fmt.Sprint(s.Version)},
		{"cversion", fmt.Sprint(s.Cversion)},
		{"aclVersion", fmt.Sprint(s.Aversion)},
		{"dataLength", fmt.Sprint(s.DataLength)},
		{"numChildren", fmt.Sprint(s.NumChildren)},
	}
}
