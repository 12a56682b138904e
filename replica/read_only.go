package replica

import (
	"quoll/transport/wire"
	"quoll/zab"
)

// Read-only mode: a server that has no leader shows its tree to clients that allow it. Their sessions live on this server alone, without
// a txn, and end when there is a leader again. So nothing that the ensemble knows of can depend on them. A client with a session of the
// ensemble is not served: that session may end elsewhere, and the client must learn that (R25).

// ServesReaders reports whether this server may show its tree without a leader. It waits for as long as an election takes, and a server
// whose tree is empty does not: clients would take everything for deleted.
func (p *Replica) ServesReaders() bool {
	return p.cfg.ReaderTicks > 0 && !p.serving && p.now-p.retired >= int64(p.cfg.ReaderTicks) && p.tree.Applied() != 0
}

// Recommit reports, before Start, that an earlier process had applied the log up to z, so that
// read-only mode can serve those transactions without a leader. It has no effect unless read-only
// mode is enabled, or if the data may be joining a history other than the one that committed it.
func (p *Replica) Recommit(z zab.Zxid, out *Actions) {
	if p.cfg.ReaderTicks > 0 && !p.cfg.Anew && !p.zab.Silent() {
		p.zab.Recommit(z, &out.Actions)
	}
}

// readerSessions is the top byte of their ids, which no session of an ensemble has (sessionsOf).
const readerSessions = zab.SessionID(-1) << 56

// greetReader begins a session that only reads. Such a client may come back with the id of another one.
func (p *Replica) greetReader(c *Conn, req *wire.ConnectRequest) Handled {
	if !req.ReadOnly || req.SessionID != 0 && req.SessionID&readerSessions != readerSessions {
		c.NoteRefusal(RefusedNoLeader)
		return Handled{Step: StepClose}
	}
	c.Session, c.state = readerSessions|zab.SessionID(c.ID), open
	c.welcome(wire.ConnectResponse{TimeoutMs: c.TimeoutMs, SessionID: c.Session, Password: c.Password[:], ReadOnly: true})
	return Handled{}
}

// answerReader answers what a client that only reads cannot have, and the end of its session. It reports whether it did.
func (p *Replica) answerReader(c *Conn, xid zab.Xid, op wire.Op) bool {
	code := wire.NotReadOnly
	switch {
	case op == wire.OpCloseSession:
		code = wire.OK
	case op != wire.OpSync && !op.IsWrite():
		return false
	}
	c.answer(xid, int64(p.tree.Applied()), code)
	if op == wire.OpCloseSession {
		c.finish()
	}
	return true
}
