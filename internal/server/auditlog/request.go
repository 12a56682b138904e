package auditlog

import (
	"strings"

	"quoll/internal/server/audit"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// userNames returns the comma-separated names of a client's identities, without their hashes.
func userNames(ids []zab.AuthID) string {
	names := make([]string, 0, len(ids))
	for _, id := range ids {
		name := id.ID
		if id.Scheme == zab.SchemeDigest {
			name, _, _ = strings.Cut(name, ":")
		}
		if strings.TrimSpace(name) != "" {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// requestedChanges returns the changes that a request asks for, or nil if it is not audited.
func requestedChanges(who audit.Event, op wire.Op, body []byte) []audit.Event {
	d := jute.NewDecoder(body)
	if op == wire.OpMulti {
		all := []audit.Event{}
		operations := wire.NewMultiReader(&d, op).WithExtensions(true)
		for o := (wire.MultiOp{}); operations.Next(&o); {
			e := who
			e.Operation, e.Path = o.Op.Info().Audit, string(o.Path)
			if e.Operation == audit.OpCreate {
				e.Type = znodeType(o.Op, o.Flags)
			}
			all = append(all, e)
		}
		if len(all) == 0 {
			return nil
		}
		return all
	}

	e := who
	e.Operation = op.Info().Audit
	switch e.Operation {
	case "":
		return nil
	case audit.OpCreate:
		var r wire.CreateRequest
		r.Decode(&d)
		e.Path, e.Type = string(r.Path), znodeType(op, r.Flags)
	case audit.OpSetACL:
		var r wire.SetACLRequest
		r.Decode(&d)
		e.Path, e.ACL = string(r.Path), aclText(r.ACL)
	default:
		if op.Info().HasPath {
			e.Path = string(d.Buffer())
		}
	}
	return []audit.Event{e}
}

// znodeTypes are ZooKeeper's names for the create modes.
var znodeTypes = [...]string{
	"persistent", "ephemeral", "persistent_sequential", "ephemeral_sequential", "container", "persistent_with_ttl", "persistent_sequential_with_ttl",
}

func znodeType(op wire.Op, mode wire.CreateMode) string {
	if op == wire.OpCreateContainer {
		mode = wire.Container
	}
	if !mode.Valid() {
		return ""
	}
	return znodeTypes[mode]
}

// aclText formats an ACL without password hashes.
func aclText(acl []wire.ACL) string {
	parts := make([]string, 0, len(acl))
	for _, entry := range acl {
		parts = append(parts, entry.Redacted().Text())
	}
	return strings.Join(parts, ",")
}
