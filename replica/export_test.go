package replica

import "quoll/zab"

// Abdicate leaves the current role, if any, and starts a new election.
func (p *Replica) Abdicate(out *Actions) {
	p.zab.Abdicate(&out.Actions)
	p.advance(out)
}

// Relink makes a leader believe that the process on the link old has greeted it on a newer one.
func Relink(p *Replica, old, link zab.LinkID) { p.lead.newestLink[p.lead.boots[old]] = link }

// RefuseInterimReports makes a leader announce the features of v0.11.0.
func RefuseInterimReports(p *Replica) { p.features.own &^= featureInterimReports }
