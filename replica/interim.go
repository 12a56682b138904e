package replica

import "quoll/zab"

// interimReports is a learner's state for interim reports (session.Expiry.Interim). On the wire, one
// is a further lease request 0, whose duration is the time since the previous report.
type interimReports struct {
	accepted   bool  // by the leader; v0.11.0 would extend the lease instead, and expire sessions later
	reportedAt int64 // tick of the previous report
	overdue    bool  // that report found a lease request pending
}

// ReportInterval returns the ticks from the Report that the host is about to make to the next, given
// the usual interval. A learner whose grants are overdue halves it, because nothing else frees the
// locks of its dead clients in time.
func (p *Replica) ReportInterval(usual int) int {
	if st := &p.lease; st.interim.accepted && (st.requestID != 0 || st.interim.overdue) {
		return max(usual/2, 1)
	}
	return usual
}

// sendInterimReport ends a report. overdue says whether that has found a lease request pending.
func (p *Replica) sendInterimReport(overdue bool, out *Actions) {
	r := &p.lease.interim
	if r.accepted {
		p.sendLeaseRequest(0, p.now-r.reportedAt, out)
	}
	r.reportedAt, r.overdue = p.now, overdue
}

// reporter returns the process at the other end of a link, and whether that is its newest link. What
// still arrives on an older one precedes the reports that have been counted since.
func (l *leaderState) reporter(link zab.LinkID) (boot uint64, newest bool) {
	boot = l.boots[link]
	return boot, l.newestLink[boot] == link
}
