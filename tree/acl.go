package tree

import (
	"crypto"
	"crypto/fips140"
	_ "crypto/md5" // linked for mustHash
	_ "crypto/sha1"
	_ "crypto/sha256"
	_ "crypto/sha3"
	_ "crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quoll/transport/wire"
	"quoll/zab"
)

const (
	worldAnyone = "anyone"
	superUser   = "super" // the SASL user who has every other user's rights
)

// Rules evaluates ACLs. It is immutable and safe for concurrent use. Each call takes the identities
// that the connection had when its request arrived.
type Rules struct {
	skip     bool
	digest   bool
	hash     crypto.Hash
	super    string // "" is nobody
	sasl     bool
	x509     bool
	anyUser  string // "" is nobody
	maxBytes int
}

// NewRules returns the rules configured by o. It panics unless o.DigestAlg satisfies
// ValidDigestAlg, which the configuration parser must check.
func NewRules(o Options) *Rules {
	return &Rules{
		skip:     o.SkipACL,
		digest:   !o.DigestDisabled,
		hash:     mustHash(o.DigestAlg),
		super:    o.SuperDigest,
		sasl:     o.SASL,
		x509:     o.X509,
		anyUser:  o.AnySASLUser,
		maxBytes: o.maxTxnBytes(),
	}
}

// Check reports whether acl grants any of the permissions in perm to a connection with these
// identities. There are no deny entries and no inheritance, so the order of entries does not
// matter. An empty ACL grants everything.
func (r *Rules) Check(acl []wire.ACL, perm wire.Perm, ids []zab.AuthID) bool {
	if r.skip || len(acl) == 0 {
		return true
	}
	for i := range ids {
		if ids[i].Scheme == zab.SchemeSuper {
			return true
		}
	}
	for i := range acl {
		if acl[i].Perms&perm != 0 && r.grants(&acl[i], ids) {
			return true
		}
	}
	return false
}

func (r *Rules) grants(entry *wire.ACL, ids []zab.AuthID) bool {
	if entry.Scheme == zab.SchemeWorld {
		return entry.ID == worldAnyone
	}
	for i := range ids {
		if ids[i].Scheme == entry.Scheme && r.matches(entry, ids[i].ID) {
			return true
		}
	}
	return false
}

// matches compares an entry with a connection's identity of the same scheme.
func (r *Rules) matches(entry *wire.ACL, id string) bool {
	switch entry.Scheme {
	case zab.SchemeDigest:
		return r.digest && entry.ID == id
	case zab.SchemeIP:
		return ipMatches(entry.ID, id)
	case zab.SchemeX509:
		return entry.ID == id && id != "" // certificates without a subject are not one user
	case zab.SchemeSASL:
		return entry.ID == id || id == superUser || (r.anyUser != "" && entry.ID == r.anyUser)
	case zab.SchemeHost:
		return hostMatches(entry.ID, id)
	}
	return false
}

// FixUp converts the ACL in a create or setACL request to its stored form: it removes duplicates,
// and then expands each `auth` entry to one entry per authenticated identity. It returns InvalidACL
// if the ACL is empty, has an unknown scheme or an invalid ID, or uses `auth` on an unauthenticated
// connection. The result may be acls itself.
func (r *Rules) FixUp(acls []wire.ACL, ids []zab.AuthID) ([]wire.ACL, wire.Code) {
	if len(acls) == 0 {
		return nil, wire.InvalidACL
	}
	if len(acls) == 1 && acls[0].Scheme == zab.SchemeWorld && acls[0].ID == worldAnyone {
		return acls, wire.OK // the list of nearly every znode
	}
	fixed := make([]wire.ACL, 0, len(acls))
	size := 0
	for _, entry := range dropDuplicates(acls) {
		from := len(fixed)
		switch {
		case entry.Scheme == zab.SchemeAuth:
			fixed = r.appendAuth(fixed, entry.Perms, ids)
		case r.valid(entry.Scheme, entry.ID):
			fixed = append(fixed, entry)
		}
		if len(fixed) == from {
			return nil, wire.InvalidACL
		}
		for i := range fixed[from:] {
			size += 12 + len(fixed[from+i].Scheme) + len(fixed[from+i].ID)
		}
		if size > r.maxBytes {
			return nil, wire.InvalidACL // expansion multiplies; no txn could hold it (R30)
		}
	}
	return fixed, wire.OK
}

// appendAuth expands one `auth` entry. Only authenticated identities count: an address or a host
// name does not identify a user, and super is not a valid scheme in an ACL.
func (r *Rules) appendAuth(acls []wire.ACL, perms wire.Perm, ids []zab.AuthID) []wire.ACL {
	for i := range ids {
		if scheme := ids[i].Scheme; (scheme == zab.SchemeDigest && r.digest) || (scheme == zab.SchemeSASL && r.sasl) ||
			(scheme == zab.SchemeX509 && r.x509 && ids[i].ID != "") {
			acls = append(acls, wire.ACL{Perms: perms, Scheme: scheme, ID: ids[i].ID})
		}
	}
	return acls
}

// dropDuplicates keeps the first of equal entries. Long lists take a set: a frame holds some
// 90,000 entries, and comparing all pairs would hold up the leader for seconds.
func dropDuplicates(acls []wire.ACL) []wire.ACL {
	const fewEntries = 16
	unique := make([]wire.ACL, 0, len(acls))
	if len(acls) <= fewEntries {
	next:
		for _, entry := range acls {
			for i := range unique {
				if unique[i] == entry {
					continue next
				}
			}
			unique = append(unique, entry)
		}
		return unique
	}
	seen := make(map[wire.ACL]struct{}, len(acls))
	for _, entry := range acls {
		if _, ok := seen[entry]; !ok {
			seen[entry] = struct{}{}
			unique = append(unique, entry)
		}
	}
	return unique
}

// valid reports whether an entry of this scheme may carry this id. For `world` with a null id,
// ZooKeeper returns a marshalling error, caused by a null pointer; here that id is invalid like any
// other.
func (r *Rules) valid(scheme, id string) bool {
	switch scheme {
	case zab.SchemeWorld:
		return id == worldAnyone
	case zab.SchemeDigest:
		return r.digest && validDigestID(id)
	case zab.SchemeIP:
		_, ok := parseIPID(id)
		return ok
	case zab.SchemeX509:
		return r.x509 && validSubject(id)
	case zab.SchemeSASL:
		return r.sasl && validPrincipal(id)
	case zab.SchemeHost:
		return validHostID(id)
	}
	return false
}

// Redact returns the ACL as getACL shows it to these identities: unless they have ADMIN, digest
// hashes are replaced by "x". The result is acls itself if there is nothing to hide.
func (r *Rules) Redact(acls []wire.ACL, ids []zab.AuthID) []wire.ACL {
	if r.Check(acls, wire.PermAdmin, ids) {
		return acls
	}
	if !slices.ContainsFunc(acls, func(entry wire.ACL) bool { return entry != entry.Redacted() }) {
		return acls
	}
	redacted := make([]wire.ACL, 0, len(acls))
	for _, entry := range acls {
		redacted = append(redacted, entry.Redacted())
	}
	return redacted
}

// Authenticate returns the identities that an auth packet adds to its connection. If it returns
// false, the server responds with AuthFailed and closes the connection. A wrong digest password
// does not fail, it merely yields a different identity; null credentials do fail. The ip and
// ensemble schemes succeed and add nothing: the address is known from the start, and the caller has
// already checked the ensemble name.
func (r *Rules) Authenticate(scheme string, auth []byte) ([]zab.AuthID, bool) {
	switch {
	case scheme == zab.SchemeIP, scheme == zab.SchemeEnsemble:
		return nil, true
	case scheme == zab.SchemeDigest && r.digest && auth != nil && r.DigestError() == nil:
		id := digestID(r.hash, auth)
		ids := []zab.AuthID{{Scheme: zab.SchemeDigest, ID: id}}
		if r.super != "" && id == r.super {
			ids = append(ids, zab.AuthID{Scheme: zab.SchemeSuper})
		}
		return ids, true
	}
	return nil, false
}

// DigestError returns why this process cannot check digest credentials, or nil. Authenticate then
// rejects them all, because the hash would panic.
func (r *Rules) DigestError() error {
	if r.digest && fips140.Enforced() && (r.hash == crypto.SHA1 || r.hash == crypto.MD5) {
		return fmt.Errorf("GODEBUG=fips140=only forbids %v, which the digest scheme uses: "+
			"set DigestAuthenticationProvider.digestAlg=SHA-256, or authenticate with certificates", r.hash)
	}
	return nil
}

// hashes are the JVM's digest algorithms, keyed by name in upper case without hyphens.
var hashes = map[string]crypto.Hash{
	"":           crypto.SHA1,
	"MD5":        crypto.MD5,
	"SHA":        crypto.SHA1,
	"SHA1":       crypto.SHA1,
	"SHA224":     crypto.SHA224,
	"SHA256":     crypto.SHA256,
	"SHA384":     crypto.SHA384,
	"SHA512":     crypto.SHA512,
	"SHA512/224": crypto.SHA512_224,
	"SHA512/256": crypto.SHA512_256,
	"SHA3224":    crypto.SHA3_224,
	"SHA3256":    crypto.SHA3_256,
	"SHA3384":    crypto.SHA3_384,
	"SHA3512":    crypto.SHA3_512,
}

func findHash(alg string) (crypto.Hash, bool) {
	hash, ok := hashes[strings.ReplaceAll(strings.ToUpper(alg), "-", "")]
	return hash, ok
}

// ValidDigestAlg reports whether alg is the Java name of a supported hash for the digest scheme,
// such as SHA1, SHA-256, SHA-512 or SHA3-256. Case is ignored, and empty means SHA1.
func ValidDigestAlg(alg string) bool {
	_, ok := findHash(alg)
	return ok
}

func mustHash(alg string) crypto.Hash {
	hash, ok := findHash(alg)
	if !ok {
		panic("tree: DigestAlg " + strconv.Quote(alg) + " was not checked by ValidDigestAlg")
	}
	return hash
}

// GenerateDigest returns the digest ID for the credentials "user:password", for use in ACLs and as
// SuperDigest. It panics unless alg satisfies ValidDigestAlg, and if DigestError would report it.
func GenerateDigest(alg, credentials string) string {
	return digestID(mustHash(alg), []byte(credentials))
}

// digestID hashes what the client sent, whole; the user is what comes before the first ':', or
// everything. The hash takes the bytes as they are, the user becomes text: it goes out to other
// clients, which may refuse a string that is not UTF-8.
func digestID(hash crypto.Hash, credentials []byte) string {
	h := hash.New()
	h.Write(credentials)
	user, _, _ := strings.Cut(string(credentials), ":")
	return strings.ToValidUTF8(user, "\uFFFD") + ":" + base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// ValidateSuperDigest checks an Options.SuperDigest against the hash alg, which must satisfy
// ValidDigestAlg. An invalid value would otherwise silently disable the super user. The error omits
// the digest, in case it is a password entered by mistake.
func ValidateSuperDigest(alg, superDigest string) error {
	size := mustHash(alg).Size()
	user, encoded, ok := strings.Cut(superDigest, ":")
	if !ok || user == "" {
		return errors.New("must have the form user:hash, such as super:D/InIHSb7yEEbrWz8b9l71RjZJU=")
	}
	sum, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return fmt.Errorf("the text after %s: is not a base64 hash: use the hash of %s:password", user, user)
	}
	if len(sum) != size {
		return fmt.Errorf("the hash for %s has %d bytes, but the digest algorithm produces %d: regenerate it with that algorithm",
			user, len(sum), size)
	}
	return nil
}

// validDigestID requires exactly two parts separated by ':'. As in Java, which drops empty parts at
// the end, "user:" has one part and "user:hash:" has two.
func validDigestID(id string) bool {
	return strings.Count(strings.TrimRight(id, ":"), ":") == 1
}

// parseIPID parses address or address/bits. Octets with leading zeros are refused, because programs
// disagree on their base. Zones and IPv4 addresses in IPv6 notation are refused, because they would never match.
func parseIPID(id string) (netip.Prefix, bool) {
	text, bitsText, hasBits := strings.Cut(id, "/")
	addr, err := netip.ParseAddr(text)
	if err != nil || addr.Zone() != "" || addr.Is4In6() {
		return netip.Prefix{}, false
	}
	bits := addr.BitLen()
	if hasBits {
		bits, err = strconv.Atoi(bitsText)
		if err != nil || bits < 0 || bits > addr.BitLen() {
			return netip.Prefix{}, false
		}
	}
	return netip.PrefixFrom(addr, bits), true
}

// ipMatches compares the first bits of two addresses of the same family.
func ipMatches(entry, id string) bool {
	prefix, ok := parseIPID(entry)
	if !ok {
		return false
	}
	addr, err := netip.ParseAddr(id)
	return err == nil && prefix.Contains(addr.Unmap().WithZone(""))
}

// validPrincipal accepts a plain name or a Kerberos principal: name@REALM or name/host@REALM.
func validPrincipal(id string) bool {
	name, realm, ok := strings.Cut(id, "@")
	return !ok || (!strings.ContainsAny(realm, "@/") && strings.Count(name, "/") < 2)
}

func validHostID(id string) bool {
	return id != "" && id[0] != '.' && id[len(id)-1] != '.' && !strings.Contains(id, "..")
}

// hostMatches reports whether the labels of entry are the last labels of name, in any case. The
// comparison that ZooKeeper 3.0 shipped was inverted; this is the one its documentation promised.
func hostMatches(entry, name string) bool {
	name = strings.TrimSuffix(name, ".") // reverse lookups return absolute names
	head := len(name) - len(entry)
	if head < 0 || !validHostID(entry) || (head > 0 && name[head-1] != '.') {
		return false
	}
	for i := range len(entry) {
		if lowerASCII(entry[i]) != lowerASCII(name[head+i]) {
			return false
		}
	}
	return true
}

// lowerASCII lowers only ASCII letters, as DNS does. Unicode's folding would let a Kelvin sign pass
// for a k.
func lowerASCII(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return c + ('a' - 'A')
	}
	return c
}
