package zabtest

import (
	"slices"

	"quoll/zab"
)

// Copy makes image the Subject for a copy of what is durable on the disk of s. It has the same ID, is
// down, and is Spare. The original may keep running.
func (c *Checker) Copy(s, image *Subject) {
	d := *s.Disk
	d.pending = nil
	d.head = 0
	d.all = d.durable
	d.since = slices.Clone(d.since)
	*image = Subject{ID: s.ID, Disk: &d, Observes: s.Observes, NoSync: s.NoSync, Spare: true}

	from := s.checked
	image.checked = &server{
		Subject: image, voter: from.voter, held: from.held, mustHold: from.mustHold, mustRegain: from.mustRegain,
		silent: from.silent, wiped: from.wiped, copied: from.copied, promised: from.promised, acked: from.acked,
	}
	c.servers = append(c.servers, image.checked)
}

// Duplicated is called before a copy is first started. From then on, any disk with its ID may be
// outdated, and may lack what another has acknowledged.
func (c *Checker) Duplicated(s *Subject) {
	c.replaced.Add(s.ID)
	for _, other := range c.servers {
		other.duplicated = other.duplicated || other.ID == s.ID
	}
}

// Discard is called when the disk of s, which must be down, is destroyed in favour of a copy.
func (c *Checker) Discard(s *Subject) {
	c.servers = slices.DeleteFunc(c.servers, func(other *server) bool { return other == s.checked })
}

// IsQuorumFor reports whether some servers are a quorum of the last membership on the disk of s.
func (c *Checker) IsQuorumFor(s *Subject, servers zab.Set) bool {
	last := c.txns[s.Disk.durable.history.last.Zxid]
	return last != nil && c.quorum(last, servers)
}

// Position returns the durable position of the disk of s.
func (s *Subject) Position() zab.Zxid {
	return zab.PositionOf(s.Disk.durable.current, s.Disk.durable.history.last.Zxid)
}

// checkWatermarks checks the table that a server stores in this turn.
func (c *Checker) checkWatermarks(s *server, out *zab.Actions) {
	if out.ForceSync {
		s.forced = s.Peer.Position()
	}
	if out.Watermarks == nil {
		return
	}
	c.watermarks = c.watermarks.Raised(out.Watermarks.Table...)
	for _, other := range c.servers {
		c.checkNotOutdated(other)
	}
}

// checkNotOutdated checks that a disk that was never copied, rolled back or lost has really synced
// the highest watermark that any server has had for it (I-WATERMARK).
func (c *Checker) checkNotOutdated(s *server) {
	watermark := c.watermarks.Of(s.ID)
	if watermark == 0 || s.Spare || c.replaced.Has(s.ID) {
		return
	}
	c.countCheck("I-WATERMARK")
	synced := s.Position()
	if s.NoSync {
		synced = min(synced, s.forced)
	}
	if synced < watermark {
		c.failf(s, "I-WATERMARK", "has the watermark %s, but its only disk is synced up to %s", Z(watermark), Z(synced))
	}
}

// checkFirstEpoch checks that a disk that was empty has passed its fence when it enters an epoch. It
// would otherwise be outdated without having been copied (I-WATERMARK).
func (c *Checker) checkFirstEpoch(s *server, now view) {
	if now.role == zab.Leading || s.Disk.durable.current != 0 || s.duplicated || !s.Peer.Outdated() {
		return
	}
	c.failf(s, "I-WATERMARK", "ends its first sync at %s, below its watermark %s",
		Z(s.Peer.Position()), Z(s.Peer.Watermarks().Of(s.ID)))
}

// leading returns the server that leads an epoch now, or nil.
func (c *Checker) leading(number zab.Epoch) *server {
	e := c.byNumber[number]
	if e == nil || !e.led {
		return nil
	}
	if l := e.leader.server; l.Peer != nil && l.Peer.Role() == zab.Leading && l.Peer.Epoch() == number {
		return l
	}
	return nil
}
