package server

import (
	"io"

	"quoll/internal/storage"
	"quoll/log/vfs"
	"quoll/zab"
)

// pendingStart is the server's disk after a startup.Pending. The start is committed when a leader's
// data begins to arrive, either as a snapshot or as records.
type pendingStart struct {
	*vfs.Deferred
	below vfs.FS
	moved []string
}

// pending returns nil after an ordinary start.
func (s *Server) pending() *pendingStart {
	p, _ := s.cfg.FS.(*pendingStart)
	return p
}

// comesFromSync is false only for a promise, which even a leader without a quorum may ask for.
func comesFromSync(r zab.Record) bool { return r.Kind != zab.RecordAcceptedEpoch }

// commitStart is safe for concurrent use, and stops the server if it fails.
func (s *Server) commitStart() error {
	p := s.pending()
	if p == nil || p.Committed() {
		return nil
	}
	if err := p.Commit(); err != nil {
		s.fail(err)
		return err
	}
	s.logger.Warn("a leader is syncing this server, which now changes its files", "quarantined", p.moved)
	return nil
}

// linkStorage commits the start before it stores a snapshot.
type linkStorage struct {
	*storage.Store
	s *Server
}

func (l linkStorage) ReceiveSnapshot(z zab.Zxid, size int64, from io.Reader) error {
	if err := l.s.commitStart(); err != nil {
		return err
	}
	return l.Store.ReceiveSnapshot(z, size, from)
}
