package zabtest

import (
	"bytes"
	"cmp"
	"slices"

	"quoll/zab"
)

// The guarantees that a Space checks in every state.
const (
	lostWrite  = "lost write"
	twoLeaders = "two leaders"
	staleSync  = "stale sync"
)

// The ID of a barrier is firstBarrier plus the number of transactions that it must cover. Lower IDs
// belong to the script.
const firstBarrier = maxArgument

// outcome is what a run has promised so far, whether or not any server remembers it.
type outcome struct {
	applied []zab.Txn   // the longest tree of any server; clients may have seen all of it
	led     []zab.Epoch // epochs whose discovery a leader has completed, ascending
	inForce []voterList // the last applied membership and those proposed after it
}

type voterList struct {
	since  zab.Zxid
	voters *zab.Ensemble
}

func outcomeOf(c *Checker) *outcome {
	last := c.end.at(c.maxApplied)
	o := &outcome{inForce: []voterList{{voters: c.members(last)}}}
	for _, z := range c.canon[:c.maxApplied] {
		o.applied = append(o.applied, c.txns[z].Txn)
	}
	for _, e := range c.epochs {
		if e.led {
			o.led = append(o.led, e.number)
		}
	}
	for _, t := range c.changes {
		if t.Zxid > last.Zxid {
			o.inForce = append(o.inForce, voterList{t.Zxid, t.members})
		}
	}
	return o
}

// add checks a step that led to h, and adds it to the outcome.
func (o *outcome) add(h *host, step *localStep) *Broken {
	if step.led != 0 {
		at, again := slices.BinarySearch(o.led, step.led)
		if again {
			return broken(twoLeaders, "%s leads epoch %d, which has had a leader before", h.name(), step.led)
		}
		o.led = slices.Insert(o.led, at, step.led)
	}
	o.inForce = append(o.inForce, step.proposed...)
	slices.SortFunc(o.inForce, func(a, b voterList) int { return cmp.Compare(a.since, b.since) })
	for i, t := range h.tree {
		if i == len(o.applied) {
			o.applied = append(o.applied, t)
			if h.setup.InTxn(t.Data) != nil {
				o.inForce = slices.DeleteFunc(o.inForce, func(l voterList) bool { return l.since < t.Zxid })
			}
		} else if old := o.applied[i]; old.Zxid != t.Zxid || !bytes.Equal(old.Data, t.Data) {
			return broken(lostWrite, "%s applies %s %q in place of %s %q, which was acknowledged",
				h.name(), Z(t.Zxid), t.Data, Z(old.Zxid), old.Data)
		}
	}
	for _, b := range step.barriers {
		if n := int(b.ID) - firstBarrier; n > 0 && b.Zxid < o.applied[n-1].Zxid {
			return broken(staleSync, "%s completes a sync at %s, but %s was acknowledged before that sync began",
				h.name(), Z(b.Zxid), Z(o.applied[n-1].Zxid))
		}
	}
	return nil
}

// observation is the key under which the result of outcome.add is cached.
type observation struct {
	outcome uint32
	step    *localStep
}

type observationResult struct {
	outcome uint32
	broken  *Broken
	commits bool // the host has committed its last proposal
	wrote   bool // see Transition.Wrote
}

// observe checks the guarantees after a step of server i.
func (sp *Space) observe(i int, step *localStep) {
	g, t := &sp.to, &sp.transition
	key := observation{g.outcome, step}
	result, ok := sp.observed[key]
	if !ok {
		o, h := sp.outcomes.Copy(g.outcome), sp.hosts.Values[g.hosts[i]]
		last := h.peer.LastLogged()
		result.commits = len(h.tree) > len(o.applied) && h.peer.Delivered() == last &&
			last.Epoch() == h.peer.Epoch() && h.peer.Membership().Since != last
		result.wrote = slices.ContainsFunc(h.tree[min(len(o.applied), len(h.tree)):], sp.isWrite)
		result.broken = o.add(h, step)
		result.outcome = sp.outcomes.Intern(o)
		sp.observed[key] = result
	}
	g.outcome = result.outcome
	t.Broken = result.broken
	t.Commits = result.commits
	t.Wrote = t.Wrote || result.wrote
	o := sp.outcomes.Values[g.outcome]
	for j, state := range g.hosts[:sp.n] {
		s, id := &sp.summaries[state], sp.id(j)
		t.Commits = t.Commits && (!s.up || !s.lost || j == sp.twin || !o.inForce[0].voters.IsVoter(id))
		if t.Broken != nil || s.role != zab.Leading || !s.serving || s.applied >= len(o.applied) {
			continue
		}
		if next := o.applied[s.applied]; next.Zxid.Epoch() < s.epoch {
			t.Broken = broken(lostWrite, "%s serves as the leader of epoch %d without %s %q, which was acknowledged",
				sp.name(j), s.epoch, Z(next.Zxid), next.Data)
		}
	}
}

// isWrite reports whether t is one of the writes in the bounds.
func (sp *Space) isWrite(t zab.Txn) bool {
	return !sp.script[t.Zxid] && len(t.Data) == 1 && string(t.Data) == payload(zab.ServerID(t.Data[0]-'a'+1))
}

// serversThat returns the servers of the expanded state that meet a condition.
func (sp *Space) serversThat(are func(*summary) bool) (set zab.Set) {
	for i := range sp.n {
		if i != sp.twin && are(sp.summary(i)) {
			set.Add(zab.ServerID(i + 1))
		}
	}
	return set
}

// toleratesLoss reports whether server i may lose its disk: the lost voters must not be a quorum of
// any list in force. For an even number of voters that allows more than Checker.ToleratesLoss. Guarded
// servers may lose any disk but the last one with a write, and a server with a twin counts as lost.
func (sp *Space) toleratesLoss(i int) bool {
	holders := sp.serversThat(func(s *summary) bool { return s.written })
	holders.Remove(sp.id(i))
	if sp.setup.Guarded && sp.twinID == 0 && holders.Len() > 0 {
		return true
	}
	lost := sp.serversThat(func(s *summary) bool { return s.lost })
	lost.Add(sp.id(i))
	lost.Add(sp.twinID) // 0 if there is none
	return !slices.ContainsFunc(sp.outcomes.Values[sp.from.outcome].inForce, func(l voterList) bool {
		if old, next := l.voters.Change(); next != nil {
			return Quorum(old, lost) || Quorum(next, lost)
		}
		return Quorum(l.voters, lost)
	})
}

// exempt reports whether server i would lead a second bootstrap, which the guarantee does not
// cover: there is data, but i and other empty servers are a quorum of its list or, if they are
// guarded, all of it.
func (sp *Space) exempt(i int) bool {
	if !sp.summary(i).empty || len(sp.outcomes.Values[sp.from.outcome].applied) == 0 {
		return false
	}
	list := sp.hosts.Values[sp.from.hosts[i]].peer.Ensemble()
	empty := sp.serversThat(func(s *summary) bool { return s.empty })
	if sp.setup.Guarded {
		return !slices.ContainsFunc(list.Voters(), func(id zab.ServerID) bool { return !empty.Has(id) })
	}
	return Quorum(list, empty)
}
