package model

import (
	"net/netip"
	"slices"
	"strings"

	"quoll/transport/wire"
	"quoll/zab"
)

// Allows reports whether a connection with these identities has any of perms under this ACL. The
// super identity has every permission, and an entry can only add permissions.
func Allows(acl []wire.ACL, perms wire.Perm, auth []zab.AuthID) bool {
	isSuper := func(id zab.AuthID) bool { return id.Scheme == zab.SchemeSuper }
	gives := func(entry wire.ACL) bool {
		is := func(id zab.AuthID) bool { return id.Scheme == entry.Scheme && matches(entry, id.ID) }
		return entry.Perms&perms != 0 && (isWorld(entry) || slices.ContainsFunc(auth, is))
	}
	return slices.ContainsFunc(auth, isSuper) || slices.ContainsFunc(acl, gives)
}

func isWorld(entry wire.ACL) bool { return entry.Scheme == zab.SchemeWorld && entry.ID == "anyone" }

// matches compares an entry with an identity of the same scheme.
func matches(entry wire.ACL, id string) bool {
	switch entry.Scheme {
	case zab.SchemeDigest, zab.SchemeSASL, zab.SchemeX509:
		return entry.ID == id
	case zab.SchemeIP:
		network, ok := parseNetwork(entry.ID)
		addr, err := netip.ParseAddr(id)
		return ok && err == nil && network.Contains(addr)
	case zab.SchemeHost:
		return strings.HasSuffix("."+id, "."+entry.ID)
	default:
		return false
	}
}

// valid reports whether a list may have this entry as it is. An unknown scheme may not.
func valid(entry wire.ACL) bool {
	switch entry.Scheme {
	case zab.SchemeWorld:
		return isWorld(entry)
	case zab.SchemeDigest: // as Java splits, which forgets empty parts at the end
		return len(strings.Split(strings.TrimRight(entry.ID, ":"), ":")) == 2
	case zab.SchemeIP:
		_, ok := parseNetwork(entry.ID)
		return ok
	case zab.SchemeHost:
		return !slices.Contains(strings.Split(entry.ID, "."), "")
	default:
		return false
	}
}

// parseNetwork reads address or address/bits.
func parseNetwork(id string) (netip.Prefix, bool) {
	if strings.Contains(id, "/") {
		network, err := netip.ParsePrefix(id)
		return network, err == nil
	}
	addr, err := netip.ParseAddr(id)
	return netip.PrefixFrom(addr, addr.BitLen()), err == nil && addr.Zone() == "" && !addr.Is4In6()
}

// fixUp makes what is stored of the list of a create or a setACL: without
// duplicates, and with the identities of the connection in place of `auth`. Of those only a digest
// is a proof. False is InvalidACL.
func fixUp(acl []wire.ACL, auth []zab.AuthID) (fixed []wire.ACL, ok bool) {
	for i, entry := range acl {
		switch {
		case slices.Contains(acl[:i], entry):
		case entry.Scheme == zab.SchemeAuth:
			before := len(fixed)
			for _, id := range auth {
				if id.Scheme == zab.SchemeDigest {
					fixed = append(fixed, wire.ACL{Perms: entry.Perms, Scheme: id.Scheme, ID: id.ID})
				}
			}
			if len(fixed) == before {
				return nil, false
			}
		case valid(entry):
			fixed = append(fixed, entry)
		default:
			return nil, false
		}
	}
	return fixed, len(fixed) > 0
}

// redact is what getACL shows: only a client that may change the list sees password hashes.
func redact(acl []wire.ACL, auth []zab.AuthID) []wire.ACL {
	if Allows(acl, wire.PermAdmin, auth) {
		return acl
	}
	acl = slices.Clone(acl)
	for i := range acl {
		if acl[i].Scheme == zab.SchemeDigest {
			user, _, _ := strings.Cut(acl[i].ID, ":")
			acl[i].ID = user + ":x"
		}
	}
	return acl
}
