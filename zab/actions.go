package zab

// Envelope is a message addressed to one link. Several envelopes may share a Msg, which then needs
// to be encoded only once.
type Envelope struct {
	Link LinkID
	Msg  *Message

	// History, if To is not 0, asks the caller to read the transactions in (From, To] from the log
	// and send them after Msg, as Proposals without a Commit. After a Snap they follow the
	// snapshot. If the log cannot supply them without a gap, the caller must close the link, and
	// the learner reconnects.
	History Range
}

// Range is the part of a history after From, up to and including To.
type Range struct {
	From, To Zxid
}

// BarrierDone is the result of a Barrier. Leadership was confirmed after the request, and a server
// that has applied everything up to Zxid has seen every write acknowledged before the request
// (R28).
type BarrierDone struct {
	ID   uint64
	Zxid Zxid
}

// Violation explains why a link was closed: the other side violated the protocol (R32) or cannot be
// served at the moment. It is meant for logs and metrics; the link also appears in Actions.Close.
type Violation struct {
	Link LinkID
	Kind Kind // the offending message, or 0 if there was none
	Text string
}

// Actions collects the effects of one or more inputs. The caller performs them, calls Reset and
// reuses the value. Its slices are valid until Reset. The values that Msg and Data point to may be
// retained but must not be modified.
type Actions struct {
	// Send may be sent immediately: these messages promise nothing that is not yet durable.
	Send []Envelope
	// Persist must be written to the log in this order.
	Persist []Record
	// Watermarks, if not nil, is the table to store; a later one may be stored in its place. Until it
	// is durable, no record of this or a later turn may be reported as durable, and no AfterSync sent.
	Watermarks *Watermarks
	// WatermarksFirst means that those records must not even be written until then.
	WatermarksFirst bool
	// ForceSync means that Persist must be synced in spite of Config.NoSync.
	ForceSync bool
	// AfterSync may be sent only once every record emitted so far, including Persist, is durable.
	// Messages for the same link must stay in order (R7).
	AfterSync []Envelope

	// Install, if not 0, is the received snapshot that replaces the tree now, before Deliver.
	Install Zxid
	// Deliver holds the transactions to apply. They are committed, in zxid order and free of gaps.
	// Unless Config.ApplyOnCommit is set, they are also locally durable.
	Deliver []Txn
	// Barriers complete as soon as their Zxid is applied.
	Barriers []BarrierDone

	// Close lists the links to close. The Peer has already forgotten them, so the caller need not
	// call LinkDown.
	Close []LinkID
	// Connect, if not 0, is the leader to dial. The caller retries until the link is up or
	// Disconnect is set. If both are set in the same Actions, Connect is the more recent.
	Connect    ServerID
	Disconnect bool
	// Violations explains entries of Close.
	Violations []Violation

	// OtherHistory, if not empty, explains why this server's history is not the ensemble's. The
	// caller must quarantine all of the server's data, restart with an empty disk, and ignore any
	// further Actions from this Peer.
	OtherHistory string
}

// Reset clears a for the next turn and keeps its buffers.
func (a *Actions) Reset() {
	clear(a.Send)
	clear(a.Persist)
	clear(a.AfterSync)
	clear(a.Deliver)
	clear(a.Violations)
	*a = Actions{
		Send:       a.Send[:0],
		Persist:    a.Persist[:0],
		AfterSync:  a.AfterSync[:0],
		Deliver:    a.Deliver[:0],
		Barriers:   a.Barriers[:0],
		Close:      a.Close[:0],
		Violations: a.Violations[:0],
	}
}

func (a *Actions) send(link LinkID, m *Message) {
	a.Send = append(a.Send, Envelope{Link: link, Msg: m})
}

func (a *Actions) afterSync(link LinkID, m *Message) {
	a.AfterSync = append(a.AfterSync, Envelope{Link: link, Msg: m})
}

// ack acknowledges everything up to z. Acks are cumulative, so if the last message of this turn is
// an ack on the same link, it is raised to z instead. The ack of NEWLEADER, which has counter 0, is
// never merged because it must be the first ack on its link.
func (a *Actions) ack(link LinkID, z Zxid) {
	if n := len(a.AfterSync); n > 0 {
		last := a.AfterSync[n-1]
		if last.Link == link && last.Msg.Kind == Ack && last.Msg.Zxid.Counter() != 0 {
			last.Msg.Zxid = z
			return
		}
	}
	a.afterSync(link, &Message{Kind: Ack, Zxid: z})
}

// install replaces the tree. Transactions queued for the old tree are dropped because the snapshot
// contains them.
func (a *Actions) install(z Zxid) {
	a.Install = z
	clear(a.Deliver)
	a.Deliver = a.Deliver[:0]
}
