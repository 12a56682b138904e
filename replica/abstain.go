package replica

import (
	"slices"

	"quoll/zab"
)

// abstainMs limits how long a server supports other candidates without standing itself. The limit
// keeps an election live when this server turns out to be the only one that can win it.
const abstainMs = 500

// abstain keeps this server from standing until the next election is decided, or for abstainMs.
func (p *Replica) abstain() { p.abstainUntil = p.now + ticksOf(abstainMs, p.cfg.TickMs) }

// maybeAbstain is called when this server stops serving. It abstains in favor of a nominated
// successor. So does a leader that its followers have given up: it has the most recent history, so
// it would otherwise be elected again.
func (p *Replica) maybeAbstain() {
	if next := p.election.Successor(); next != 0 && next != p.cfg.ID {
		p.abstain()
	}
	if p.lead.pending == nil {
		return
	}
	suspects := func(id zab.ServerID) bool { return p.election.Heard(id).Suspects }
	if why := p.zab.Left(); why == zab.Abandoned || why == zab.QuorumLost && slices.ContainsFunc(p.zab.Ensemble().Voters(), suspects) {
		p.abstain()
	}
}
