package session

import "math"

// Expiry.Report needs a round trip on the link, and the leader's half of it waits behind
// transactions. So with each report, a learner also states how many ticks it has counted since its
// previous one. Such an interim report lets a session expire however far its server lags, and without
// a fence. "A lagging server" in docs/design/SESSIONS.md shows why that is safe.

// unused is the handshake tick of a new session whose server has not reported it yet. The response
// that opens it may still be on its way.
const unused = math.MaxInt64

// interimClock adds up the interim reports of one server, in the leader's ticks.
type interimClock struct {
	covered int64 // the reports are complete up to this tick

	// What has arrived of the current report, or 0.
	listedAt int64 // when its sessions were touched
	reported int64 // its argument to Expiry.Report, which makes up for ticks that the server has lost
}

// advance ends a report. The sum never passes the tick at which its sessions were touched, so their
// timeouts end only after the server has counted as many ticks, even if the leader loses some.
func (c *interimClock) advance(ticks, now int64) {
	if c.listedAt != 0 {
		now = c.listedAt
	}
	*c = interimClock{covered: min(max(c.covered+ticks, c.reported), now)}
}

// Listed records that a server's list of active sessions has arrived. They must be touched at now.
func (e *Expiry) Listed(boot uint64, now int64) {
	if at := e.servers[boot]; at != nil {
		at.interim.listedAt = now
	}
}

// Interim records that a server has made a report so many of its own ticks after its previous one.
// It follows the calls of Listed and Report for that report.
func (e *Expiry) Interim(boot uint64, ticks, now int64) {
	if at := e.servers[boot]; at != nil {
		at.interim.advance(ticks, now)
	}
}

// releasedInInterim is released for interim reports. They say nothing about a session whose handshake
// may be among what the server has yet to receive.
func (at *server) releasedInInterim(s *deadline) bool {
	return at.interim.covered >= s.expires && at.received > s.handshake
}
