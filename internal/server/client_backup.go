package server

import (
	"io"
	"net/netip"
	"slices"

	"quoll/transport/backup"
	"quoll/tree"
	"quoll/zab"
)

// backup sends the whole tree to a tool that asked for it, if buf has its complete request. It reads files and needs
// nothing of the loop. The backup has znodes that an ACL protects, and the passwords of sessions. So only the super
// user may ask, or a client on this machine if 4lw.commands.whitelist names the word. "*" does not count: it is
// written for words that show no data.
func (v source) Backup(w io.Writer, remote netip.AddrPort, auth string) (err error) {
	s := v.s
	ids, _ := tree.NewRules(treeOptions(&s.cfg, 0)).Authenticate(zab.SchemeDigest, []byte(auth))
	super := slices.ContainsFunc(ids, func(id zab.AuthID) bool { return id.Scheme == zab.SchemeSuper })
	switch near := remote.Addr().IsLoopback() && slices.Contains(s.cfg.FourLetterWords, backup.Word); {
	case !super && !near:
		err = backup.Refuse(w, "only the super user may ask for it (--auth digest:super:PASSWORD), or whoever is on the machine of the server, "+
			"if 4lw.commands.whitelist there names "+backup.Word)
	case !s.clients.Admits():
		err = backup.Refuse(w, "it does not serve, and may be behind the others: ask another server, or back up its data directory")
	default:
		s.treeMu.RLock()
		applied := s.replica.Tree().Applied()
		s.treeMu.RUnlock()
		s.logger.Info("backup begins", "client", remote, "zxid", applied)
		err = backup.Send(w, s.log, applied)
		s.logger.Info("backup ended", "client", remote, "zxid", applied, "err", err)
	}
	return err
}
