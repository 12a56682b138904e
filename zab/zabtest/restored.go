package zabtest

import "quoll/zab"

// Restored is called when the disk of s, which must be down, has been replaced by one with the
// state st: an older copy, or a log that has undetectably lost its tail. The promises and acks
// since then are lost, so s must be Expendable and st must end with a committed transaction. If st
// is silent, the disk is a copy of another server's, and the process knows it.
func (c *Checker) Restored(s *Subject, st *zab.State) {
	last, horizon := c.txns[st.History.Last()], c.txns[st.Horizon]
	if last == nil || horizon == nil || !last.committed {
		panic("zabtest: a restored disk that ends with an uncommitted transaction exceeds the fault budget")
	}
	c.Wiped(s)
	sv := s.checked
	if !st.Silent { // it will not recover its copies
		for _, e := range c.epochs {
			e.adopters.Remove(s.ID)
		}
		for _, t := range c.txns {
			if !t.committed {
				t.holders.Remove(s.ID)
			}
		}
	}
	f := replayState{accepted: st.AcceptedEpoch, current: st.CurrentEpoch, history: history{base: horizon, last: last}}
	*s.Disk = *diskWith(f)
	s.Disk.foreign = true
	sv.silent = st.Silent
	sv.copied = st.Silent
	sv.wiped = false
	sv.held, sv.mustHold = last.lastCommitted().depth, c.committedBefore(f.current)
	sv.durableStates.reset(durableState{f.current, last.Zxid})
}
