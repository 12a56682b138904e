package zabtest

import "quoll/zab"

// Base returns where the durable history of s starts: 0, or the last snapshot that it received from
// a leader.
func (c *Checker) Base(s *Subject) zab.Zxid { return s.Disk.durable.history.base.Zxid }

// Durable returns the durable current epoch of s and the end of its durable history.
func (c *Checker) Durable(s *Subject) (current zab.Epoch, last zab.Zxid) {
	f := &s.Disk.durable
	return f.current, f.history.last.Zxid
}
