package wire

import (
	"bytes"
	"strings"

	"quoll/transport/jute"
	"quoll/zab"
)

// Perm is a set of permissions on a znode. Unknown bits are preserved.
type Perm int32

// The permissions.
const (
	PermRead   Perm = 1
	PermWrite  Perm = 2
	PermCreate Perm = 4
	PermDelete Perm = 8
	PermAdmin  Perm = 16
	PermAll    Perm = 31
)

// permLetters holds the letter of each permission in the order of zkCli's "cdrwa".
var permLetters = [...]struct {
	perm   Perm
	letter byte
}{{PermCreate, 'c'}, {PermDelete, 'd'}, {PermRead, 'r'}, {PermWrite, 'w'}, {PermAdmin, 'a'}}

// String returns the permissions as letters, such as "cdrwa". Unknown bits are omitted.
func (p Perm) String() string {
	var b []byte
	for _, l := range permLetters {
		if p&l.perm != 0 {
			b = append(b, l.letter)
		}
	}
	return string(b)
}

// ParsePerm parses permission letters in any order. It returns false for an unknown letter.
func ParsePerm(s string) (Perm, bool) {
	var p Perm
next:
	for i := range len(s) {
		for _, l := range permLetters {
			if s[i] == l.letter {
				p |= l.perm
				continue next
			}
		}
		return 0, false
	}
	return p, true
}

// ACL is one entry of a znode's access control list.
type ACL struct {
	Perms  Perm
	Scheme string
	ID     string
}

// Text formats the entry as scheme:id:permissions. It is not named String, so that the output of %v
// stays unchanged.
func (a ACL) Text() string { return a.Scheme + ":" + a.ID + ":" + a.Perms.String() }

// Redacted returns the entry without its secret: the hash of a digest ID is replaced by x.
func (a ACL) Redacted() ACL {
	if a.Scheme == zab.SchemeDigest {
		user, _, _ := strings.Cut(a.ID, ":")
		a.ID = user + ":x"
	}
	return a
}

// OpenACL grants every permission to every client. It is shared and must not be modified.
var OpenACL = []ACL{{Perms: PermAll, Scheme: zab.SchemeWorld, ID: "anyone"}}

// openACL is OpenACL on the wire, the list of nearly every create.
var openACL = AppendACLs(nil, OpenACL)

// AppendACLs appends a vector of entries; nil is a null vector.
func AppendACLs(b []byte, acls []ACL) []byte {
	if acls == nil {
		return jute.AppendInt(b, -1)
	}
	b = jute.AppendInt(b, int32(len(acls)))
	for i := range acls {
		b = jute.AppendInt(b, int32(acls[i].Perms))
		b = jute.AppendString(b, acls[i].Scheme)
		b = jute.AppendString(b, acls[i].ID)
	}
	return b
}

// DecodeACLs reads a vector of entries; a null vector is nil. The result must not be modified: it
// may be OpenACL itself, which saves an allocation for most creates.
func DecodeACLs(d *jute.Decoder) []ACL {
	if bytes.HasPrefix(d.Rest(), openACL) {
		d.Skip(len(openACL))
		return OpenACL
	}
	n := d.Count(12)
	if n < 0 || d.Err() != nil {
		return nil
	}
	acls := make([]ACL, n)
	for i := range acls {
		acls[i].Perms = Perm(d.Int())
		acls[i].Scheme = decodeScheme(d)
		acls[i].ID = d.String()
	}
	return acls
}

// RawACLs skips a vector of ACL entries and returns its encoding, including the count.
func RawACLs(d *jute.Decoder) []byte {
	all := d.Rest()
	for n := d.Count(12); n > 0; n-- {
		d.Int()
		d.Buffer()
		d.Buffer()
	}
	if d.Err() != nil {
		return nil
	}
	n := len(all) - d.Len()
	return all[:n:n]
}

// decodeScheme reads a string, without allocating if it is a known scheme.
func decodeScheme(d *jute.Decoder) string {
	b := d.Buffer()
	switch string(b) {
	case zab.SchemeWorld:
		return zab.SchemeWorld
	case zab.SchemeAuth:
		return zab.SchemeAuth
	case zab.SchemeDigest:
		return zab.SchemeDigest
	case zab.SchemeIP:
		return zab.SchemeIP
	case zab.SchemeX509:
		return zab.SchemeX509
	case zab.SchemeSASL:
		return zab.SchemeSASL
	default:
		return string(b)
	}
}
