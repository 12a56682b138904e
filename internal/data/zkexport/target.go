package zkexport

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"quoll/internal/data/zkdata"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// Target describes the ZooKeeper that will read an export, and how to convert what it does not
// support. Commands embed it as flags.
type Target struct {
	Version        Version    `name:"zookeeper-version" placeholder:"VERSION" help:"The release that will read the data, such as 3.4.14 or 3.9. Required if the tree has containers."`
	ExtendedTypes  bool       `help:"ZooKeeper runs with extendedTypesEnabled, so it keeps TTL znodes."`
	MakePersistent bool       `help:"Turn the containers and TTL znodes that ZooKeeper would delete into persistent znodes."`
	HostACL        []HostRule `name:"host-acl" placeholder:"HOST=ADDRESS" help:"Replace ACL entries for host:HOST with entries for this IPv4 address or CIDR range. Repeat it for more hosts or addresses."`
	KeepACLs       bool       `name:"keep-acls" help:"Keep ACL entries that grant nothing in ZooKeeper: host, and x509 in 3.4."`
}

func (t *Target) deletesContainer(owner zab.SessionID) bool {
	return int64(owner) == zkdata.OwnerContainer && (t.Version == Version{} || t.Version.before(5, 1))
}

// deletesTTL counts 3.5.3 as a release without TTLs, because it encodes them differently.
func (t *Target) deletesTTL(owner zab.SessionID) bool {
	return tree.TTL(owner) != 0 && (!t.ExtendedTypes || t.Version.before(5, 4))
}

// breaksOn reports whether z is a quota with which the target may not start, or fails every write
// below it.
func (t *Target) breaksOn(z *tree.Znode) bool {
	fixed := t.Version.minor > 9 || t.Version.patchedFrom(9, 7)
	return !fixed && tree.MalformedQuota(z.Path, z.Data) && strings.HasSuffix(string(z.Path), "/zookeeper_limits")
}

// recursesInSnapshots reports whether the target may have CVE-2026-115448. It writes a snapshot as it
// starts, so a deep tree keeps it from starting.
func (t *Target) recursesInSnapshots() bool {
	return t.Version.minor <= 9 && !t.Version.patchedFrom(9, 7) && !t.Version.patchedFrom(8, 8)
}

// convertACL never removes an entry without a replacement: an empty ACL grants everything.
func (t *Target) convertACL(from []wire.ACL) (to list) {
	for _, entry := range from {
		before := len(to.entries)
		for _, rule := range t.HostACL {
			if entry.Scheme == zab.SchemeHost && strings.EqualFold(entry.ID, rule.host) {
				to.entries = append(to.entries, wire.ACL{Perms: entry.Perms, Scheme: zab.SchemeIP, ID: rule.address})
			}
		}
		if len(to.entries) > before {
			to.mapped = true
			continue
		}
		to.entries = append(to.entries, entry)
		if entry.Scheme == zab.SchemeHost || (entry.Scheme == zab.SchemeX509 && t.Version.before(5, 1)) {
			to.ignored = append(to.ignored, entry.Scheme+":"+entry.ID)
		}
	}
	return to
}

// Version is a release of ZooKeeper 3. The zero value means that it is unknown.
type Version struct{ minor, patch int }

var versionPattern = regexp.MustCompile(`^3\.([4-9]|10)(?:\.(\d{1,3}))?(?:-.*)?$`)

// UnmarshalText parses a release such as 3.8.4. A release line such as 3.8 means its last release.
func (v *Version) UnmarshalText(text []byte) error {
	match := versionPattern.FindStringSubmatch(string(text))
	if match == nil {
		return fmt.Errorf("%q is not a ZooKeeper release from 3.4 to 3.10, such as 3.8.4", text)
	}
	minor, _ := strconv.Atoi(match[1])
	*v = Version{minor: minor, patch: math.MaxInt}
	if patch, err := strconv.Atoi(match[2]); err == nil {
		v.patch = patch
	}
	return nil
}

// before reports whether v is known to be older than 3.minor.patch.
func (v Version) before(minor, patch int) bool {
	return v != Version{} && (v.minor < minor || (v.minor == minor && v.patch < patch))
}

// patchedFrom reports whether v is 3.minor.patch or a later release of that line. The name of a line
// alone does not promise a fix.
func (v Version) patchedFrom(minor, patch int) bool {
	return v.minor == minor && v.patch >= patch && v.patch != math.MaxInt
}

// HostRule replaces the ACL entries for a host name with entries for an address.
type HostRule struct{ host, address string }

// UnmarshalText parses HOST=ADDRESS or HOST=ADDRESS/BITS. Most ZooKeeper releases match only IPv4.
func (r *HostRule) UnmarshalText(text []byte) error {
	r.host, r.address, _ = strings.Cut(string(text), "=")
	cidr := r.address
	if !strings.Contains(cidr, "/") {
		cidr += "/32"
	}
	if prefix, err := netip.ParsePrefix(cidr); r.host == "" || err != nil || !prefix.Addr().Is4() {
		return errors.New("expected a host name and an IPv4 address or range, such as example.com=10.1.0.0/16")
	}
	return nil
}
