package replica

import "quoll/zab"

// Host is the environment of a Replica: a real server, a simulated one or a test. Turn calls it to
// perform the effects of the inputs.
type Host interface {
	// Quarantine is called when this server holds another ensemble's data, or when TreeDiffers. The
	// host must quarantine the data. The rest of the turn is skipped.
	Quarantine(why string)
	// Send performs Send, Votes, Renewals, Disconnect and Connect. They promise nothing that is not
	// yet durable, so they come first, which lets all the disks of the ensemble work in parallel.
	Send(a *Actions)
	// Persist appends Persist to the log, and sends AfterSync once everything appended so far is
	// durable. It also begins to store HardState.
	Persist(a *Actions)
	// Respond delivers Responses, which reflect the state before this turn's transactions.
	Respond(a *Actions)
	// Apply installs the snapshot in Install, if any, and applies Deliver.
	Apply(a *Actions)
	// Close closes the links in Close, and reports whether the process should continue.
	Close(a *Actions) bool
	// Clients returns the sessions of the connected clients and the current time in milliseconds.
	Clients() (sessions []zab.SessionID, nowMs int64)
}

// Turn ends a turn. It has h perform the pending actions, and repeats as long as that produces
// more.
func (p *Replica) Turn(h Host, a *Actions) {
	for {
		p.Flush(a)
		if a.OtherHistory != "" {
			h.Quarantine(a.OtherHistory)
			a.Reset()
			return
		}
		h.Send(a)
		h.Persist(a)
		h.Respond(a)
		h.Apply(a)
		if !h.Close(a) {
			return
		}
		a.Reset()
		if !p.caught(a) && !p.reportAllClients(h, a) {
			return
		}
	}
}

// reportAllClients reports all connected clients to a leader that does not know about them yet.
func (p *Replica) reportAllClients(h Host, a *Actions) bool {
	if !p.needsFullReport() {
		return false
	}
	all, now := h.Clients()
	p.Report(all, now, a)
	return true
}
