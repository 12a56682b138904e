package server

import (
	"slices"

	"quoll/replica"
	"quoll/transport/admin"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

var refusedAction = replica.Refusal{Why: "its login does not allow the command of the admin server that it asked for"}

// Right implements admin.Guard. As in ZooKeeper, the access control list of / says who may act. But there a list that is open to
// all lets in every name and every password; here the list must name the user.
func (v source) Right(c *admin.Client) admin.Right {
	options := treeOptions(&v.s.cfg, 0)
	options.SkipACL = false // that is about znodes
	rules := tree.NewRules(options)
	ids := v.s.identities(rules, c)
	if slices.ContainsFunc(ids, func(id zab.AuthID) bool { return id.Scheme == zab.SchemeSuper }) {
		return admin.MayReadAll
	}
	named := slices.DeleteFunc(v.rootACL(), func(entry wire.ACL) bool { return entry.Scheme == zab.SchemeWorld })
	if len(named) > 0 && rules.Check(named, wire.PermAdmin, ids) {
		return admin.MayAct
	}
	v.s.clients.LogRefusal(c.Address, &refusedAction)
	return admin.NoRight
}

// identities are those that a client of the admin server has proved, as if it had come to the client port.
func (s *Server) identities(rules *tree.Rules, c *admin.Client) []zab.AuthID {
	if c.Certificate != nil {
		return s.auth.Subject(c.Certificate)
	}
	ids, _ := rules.Authenticate(zab.SchemeDigest, []byte(c.Digest))
	return ids
}

func (v source) rootACL() []wire.ACL {
	v.s.treeMu.RLock()
	defer v.s.treeMu.RUnlock()
	t := v.s.replica.Tree()
	root, _ := t.Lookup([]byte("/"))
	return slices.Clone(t.ACL(root))
}

// Acting implements admin.Guard.
func (v source) Acting(command string, c *admin.Client) {
	v.s.logger.Info("command of the admin server", "command", command, "client", c.Address, "user", c.User())
}
