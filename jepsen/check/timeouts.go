package check

import (
	"quoll/jepsen/history"
	"quoll/zab"
)

// revertedTimeout returns a session's original timeout, if it may have applied again when the
// session ended. A timeout negotiated on reconnection is not logged, so a new leader knows only
// the original. end is the zxid of the end, or 0 if that is unknown.
func (s *analysis) revertedTimeout(id zab.SessionID, end int64, before history.Moment) (timeoutMs int32, ok bool) {
	seen := int64(0)
	for _, i := range s.connsOf()[id] {
		if c := &s.h.Conns[i]; c.Asked == 0 {
			timeoutMs = c.TimeoutMs
		}
		for _, x := range s.responses(i) {
			if x.at.Before(before) {
				seen = max(seen, x.zxid)
			}
		}
	}
	return timeoutMs, timeoutMs > 0 && (end == 0 || zab.Zxid(seen).Epoch() < zab.Zxid(end).Epoch())
}
