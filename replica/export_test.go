package replica

// Abdicate leaves the current role, if any, and starts a new election.
func (p *Replica) Abdicate(out *Actions) {
	p.zab.Abdicate(&out.Actions)
	p.advance(out)
}
