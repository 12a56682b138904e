package ops

import (
	"context"
	"io"
	"math"
	"net/netip"
	"slices"
	"time"

	"quoll/transport/backup"
	"quoll/tree"
	"quoll/zab"
)

const diskBehind = "the server's disk lacks recent writes: use another server, and check that disk"

// Backup implements clients.Commands. It streams the whole tree from the files on disk, without
// involving the event loop.
//
// A backup contains ACL-protected znodes and session passwords. It is therefore restricted to the
// superuser, and to local clients if 4lw.commands.whitelist names the command. "*" does not count,
// because operators set it with commands in mind that expose no data.
func (s *Service) Backup(w io.Writer, remote netip.AddrPort, digest string, proved []zab.AuthID) (err error) {
	ids, _ := s.authenticate(remote, digest)
	super := slices.ContainsFunc(slices.Concat(ids, proved), func(id zab.AuthID) bool { return id.Scheme == zab.SchemeSuper })
	switch local := remote.Addr().IsLoopback() && slices.Contains(s.cfg.FourLetterWords, backup.Word); {
	case !super && !local:
		err = backup.Refuse(w, "only the super user may ask for a backup (see --auth and --tls-cert), or a client on the server's own host "+
			"if 4lw.commands.whitelist there names "+backup.Word)
	case s.loop.Role().DiskBehind:
		err = backup.Refuse(w, diskBehind)
	case !s.clients.Admits():
		err = backup.Refuse(w, "the server has no leader and its data may be stale: use another server, or back up this one's data directory")
	default:
		var applied zab.Zxid
		s.loop.ReadTree(func(t *tree.Tree) { applied = t.Applied() })
		ticks := min(time.Duration(s.cfg.SyncLimit), math.MaxInt64/s.cfg.TickTime) // the product must not overflow
		ctx, cancel := context.WithTimeout(s.ctx, ticks*s.cfg.TickTime)
		defer cancel()
		if s.store.AwaitDurable(ctx, applied) != nil {
			return backup.Refuse(w, diskBehind)
		}
		s.logger.Info("backup started", "client", remote, "zxid", applied)
		err = s.sendBackup(w, applied)
		s.logger.Info("backup ended", "client", remote, "zxid", applied, "err", err)
	}
	return err
}

// sendBackup sends the backup. It reports an error to the client only if that occurs before the
// first byte, as a corrupt file does.
func (s *Service) sendBackup(w io.Writer, applied zab.Zxid) error {
	out := &watchedWriter{Writer: w}
	err := backup.Send(out, s.log, applied)
	if err != nil && !out.used {
		_ = backup.Refuse(w, "the server cannot read its files: retry in a minute, or use another server: "+err.Error())
	}
	return err
}

// watchedWriter notes whether it has been written to.
type watchedWriter struct {
	io.Writer
	used bool
}

func (w *watchedWriter) Write(b []byte) (int, error) {
	w.used = true
	return w.Writer.Write(b)
}
