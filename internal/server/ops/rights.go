package ops

import (
	"net/netip"
	"slices"

	"quoll/replica"
	"quoll/transport/admin"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

var (
	refusedAction = replica.Refusal{Why: "not authorized for this admin server command"}
	refusedDigest = replica.Refusal{Why: "the client's password cannot be checked"}
)

// Right implements admin.Guard. As in ZooKeeper, the ACL of / decides who may run commands. But
// ZooKeeper accepts any user and password if that ACL is open; here it must name the user.
func (s *Service) Right(c *admin.Client) admin.Right {
	right := s.rightOf(s.identities(c))
	if right == admin.NoRight {
		s.clients.LogRefusal(c.Address, &refusedAction)
	}
	return right
}

func (s *Service) rightOf(ids []zab.AuthID) admin.Right {
	if isSuper(ids) {
		return admin.MayReadAll
	}
	options := s.treeOptions
	options.SkipACL = false // skipACL applies only to znodes
	named := slices.DeleteFunc(s.rootACL(), func(entry wire.ACL) bool { return entry.Scheme == zab.SchemeWorld })
	if len(named) > 0 && tree.NewRules(options).Check(named, wire.PermAdmin, ids) {
		return admin.MayAct
	}
	return admin.NoRight
}

func isSuper(ids []zab.AuthID) bool {
	return slices.ContainsFunc(ids, func(id zab.AuthID) bool { return id.Scheme == zab.SchemeSuper })
}

// identities authenticates an admin server client as the client port would.
func (s *Service) identities(c *admin.Client) []zab.AuthID {
	if c.Certificate != nil {
		return s.auth.Subject(c.Certificate)
	}
	ids, _ := s.authenticate(c.Address, c.Digest)
	return ids
}

// authenticate checks the digest credentials, if any, that come with a request outside a session.
func (s *Service) authenticate(from netip.AddrPort, credentials string) (ids []zab.AuthID, ok bool) {
	rules := tree.NewRules(s.treeOptions)
	if err := rules.DigestError(); err != nil && credentials != "" {
		s.clients.LogRefusal(from, new(refusedDigest.With("%v", err)))
	}
	return rules.Authenticate(zab.SchemeDigest, []byte(credentials))
}

func (s *Service) rootACL() (acl []wire.ACL) {
	s.loop.ReadTree(func(t *tree.Tree) {
		root, _ := t.Lookup([]byte("/"))
		acl = slices.Clone(t.ACL(root))
	})
	return acl
}

// Acting implements admin.Guard.
func (s *Service) Acting(command string, c *admin.Client) {
	s.logger.Info("admin server command", "command", command, "client", c.Address, "user", c.User())
}
