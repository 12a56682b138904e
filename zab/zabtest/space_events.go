package zabtest

import (
	"fmt"
	"slices"
	"strings"

	"quoll/zab"
)

// action is the kind of an Event, or of an input to one host.
type action uint8

const (
	doLead    action = iota
	doWrite          // argument: 1 if the followers may commit it first
	doCrash          // argument: unsynced records kept
	doTimeout        // argument: the other end, or the server itself if it steps down
	doWipe
	doSnapshot
	doBarrier
	doReconfig

	doDeliver // argument: the sender
	doHangUp  // argument: the other end, which has closed the link
	doSync    // argument: records, or 0 for the watermarks
	doTick
	doFollow // argument: the leader
	doDial   // argument: the leader
	doAccept // only an input
	doCopy   // argument: copyDisk or startCopy

	budgeted = doDeliver // the actions before this one have a budget
)

func (b *Bounds) budgets() [budgeted]int {
	return [...]int{b.Elections, b.Writes, b.Crashes, b.Timeouts, b.LostDisks, b.Snapshots, b.Syncs, min(len(b.Reconfig), 1)}
}

const maxEventArgument = 1<<9 - 1

func newEvent(a action, server, argument int) Event {
	return Event(a)<<12 | Event(server)<<9 | Event(argument)
}

func (ev Event) parts() (a action, server, argument int) {
	return action(ev >> 12), int(ev >> 9 & 7), int(ev & maxEventArgument)
}

// Expand calls visit for each transition from a state.
func (sp *Space) Expand(state []byte, visit func(*Transition)) {
	sp.decode(state, &sp.from)
	sp.visit = visit
	for i := range sp.n {
		if s := sp.summary(i); s.up {
			sp.expandLinks(i, s)
			sp.expandServer(i, s)
		}
	}
	if sp.bounds.Copy != "" {
		sp.expandTwin()
	}
}

func (sp *Space) summary(i int) *summary { return &sp.summaries[sp.from.hosts[i]] }

func (sp *Space) left(a action) bool { return sp.from.budgets>>(4*a)&MaxBound != 0 }

func (sp *Space) expandLinks(i int, s *summary) {
	for j, q := range sp.from.inbox[i][:sp.n] {
		if q > emptyQueue && sp.queues.all[q].first != endOfStream {
			sp.try(doDeliver, i, j)
		}
		if q != noLink && sp.queues.all[q].closed {
			sp.try(doHangUp, i, j)
		} else if q != noLink {
			sp.try(doTimeout, i, j)
		}
		other := sp.summary(j)
		early := other.role == zab.Looking && other.mayLead && sp.bounds.Early && sp.left(doLead)
		switch {
		case sp.id(i) == sp.id(j) || sp.cut[i][j] || (other.role != zab.Leading && !early) || (s.empty && sp.exempt(j)):
		case sp.displacesCopy(i, j): // only after a timeout, or the two would take turns for ever
		case s.role == zab.Looking:
			sp.try(doFollow, i, j)
		case s.dialing == zab.ServerID(j+1):
			sp.try(doDial, i, j)
		}
	}
}

func (sp *Space) expandServer(i int, s *summary) {
	for n := range s.unsynced + 1 {
		if n > 0 || s.storesTable {
			sp.try(doSync, i, n)
		}
		sp.try(doCrash, i, n)
	}
	if s.role != zab.Looking {
		sp.try(doTick, i, 0)
	} else if s.mayLead && !sp.exempt(i) {
		sp.try(doLead, i, 0)
	}
	if s.role == zab.Leading || s.dialing != 0 {
		sp.try(doTimeout, i, i)
	}
	if s.mayPropose {
		sp.try(doWrite, i, 0)
		sp.try(doReconfig, i, 0)
	}
	if s.mayPropose && sp.bounds.Forwarded {
		sp.try(doWrite, i, 1)
	}
	if s.serving {
		sp.try(doBarrier, i, 0)
	}
	sp.try(doSnapshot, i, 0)
	if sp.left(doWipe) && sp.toleratesLoss(i) {
		sp.try(doWipe, i, 0)
	}
}

// try visits the transition of an event, if it is within the bounds and has an effect.
func (sp *Space) try(a action, i, arg int) {
	if a < budgeted && !sp.left(a) {
		return
	}
	g, t := &sp.to, &sp.transition
	*g, *t = sp.from, Transition{Event: newEvent(a, i, arg), Next: t.Next[:0]}
	switch a {
	case doDeliver:
		head := sp.queues.all[g.inbox[i][arg]]
		g.inbox[i][arg] = head.rest
		sp.apply(i, input{a, arg, int(head.first)})
	case doTimeout, doHangUp:
		sp.closeLink(i, arg)
		sp.apply(i, input{action: doHangUp, other: arg})
	case doCrash, doWipe:
		for j := range sp.n {
			sp.closeLink(i, j)
		}
		sp.apply(i, input{action: a, value: arg})
	case doFollow, doDial:
		if a == doFollow {
			sp.apply(i, input{action: a, other: arg})
		}
		sp.apply(arg, input{action: doAccept, other: i})
		g.inbox[i][arg], g.inbox[arg][i] = emptyQueue, emptyQueue
		sp.apply(i, input{action: doDial, other: arg})
	case doCopy:
		if arg == copyDisk {
			g.hosts[i] = sp.internHost(sp.hosts.Values[g.hosts[sp.twinID-1]].image())
		} else {
			sp.apply(i, input{action: doCrash})
			sp.usedCopy = true
		}
	case doBarrier:
		sp.apply(i, input{action: a, value: firstBarrier + len(sp.outcomes.Values[g.outcome].applied)})
	default:
		sp.apply(i, input{action: a, value: arg})
	}
	if t.Broken == nil && *g == sp.from {
		return
	}
	if a < budgeted {
		g.budgets -= 1 << (4 * a)
		spent := sp.bounds.budgets()[a] - int(g.budgets>>(4*a)&MaxBound)
		sp.mostSpent[a] = max(sp.mostSpent[a], spent)
	}
	if (a == doFollow || a == doDial) && sp.summary(arg).role != zab.Leading {
		sp.usedEarly = true
	}
	t.Next = sp.encode(t.Next, g)
	sp.visit(t)
}

// apply gives server i an input as part of the current transition.
func (sp *Space) apply(i int, in input) {
	if sp.transition.Broken != nil {
		return
	}
	step := sp.step(sp.to.hosts[i], in)
	sp.to.hosts[i], sp.transition.Broken = step.next, step.broken
	for _, o := range step.outputs {
		to := sp.linked(i, zab.ServerID(o.to+1))
		sp.post(i, to, o.frame)
		if o.frame == endOfStream {
			sp.to.inbox[i][to] = noLink
		}
	}
	if step.observable && step.broken == nil {
		sp.observe(i, step)
	}
}

func (sp *Space) post(from, to int, f uint32) {
	if g := &sp.to; !sp.queues.all[g.inbox[from][to]].closed {
		g.inbox[to][from] = sp.queues.push(g.inbox[to][from], f)
	}
}

func (sp *Space) closeLink(i, j int) {
	sp.post(i, j, endOfStream)
	sp.to.inbox[i][j] = noLink
}

// others returns all servers but one.
func (sp *Space) others(id zab.ServerID) (set zab.Set) {
	for i := range sp.n {
		set.Add(sp.id(i))
	}
	set.Remove(id)
	return set
}

// payload is the data of a leader's writes.
func payload(id zab.ServerID) string { return strings.ToLower(Name(id)) }

// eventCommands has the script lines for each action. The arguments are the server, the other
// server, and a value.
var eventCommands = [...]string{
	doLead: "lead %[1]s", doWrite: "propose %[1]s %[3]v", doReconfig: "reconfig %[1]s voters=%[3]v",
	doCrash: "crash %[1]s keep=%[3]v\nstart %[1]s", doWipe: "wipe %[1]s\nstart %[1]s",
	doSnapshot: "snapshot %[1]s purge", doBarrier: "barrier %[1]s id=%[3]v", doSync: "sync %[1]s n=%[3]v",
	doDeliver: "deliver %[2]s %[1]s", doTimeout: "hangup %[1]s %[2]s", doHangUp: "hangup %[1]s %[2]s",
	doTick: "tick %[1]s idle", doFollow: "follow %[1]s %[2]s\nconnect %[1]s", doDial: "connect %[1]s",
	doCopy: "start %[1]s",
}

// Commands returns the script lines that perform a path from the initial state.
func (sp *Space) Commands(path []Event) (lines []string) {
	for n, ev := range path {
		a, i, arg := ev.parts()
		id := sp.id(i)
		format := eventCommands[a]
		value := any(arg)
		switch {
		case a == doWrite && arg == 1:
			value = payload(id) + " for=" + names(sp.others(id))
		case a == doWrite:
			value = payload(id)
		case a == doReconfig:
			value = sp.bounds.Reconfig
		case a == doBarrier:
			value = 1000 + n
		case a == doSync && arg == 0:
			format = "store %[1]s"
		case a == doCopy && arg == copyDisk:
			format, value = "copy %[3]v", Name(id)
		case a == doWipe && sp.bounds.Silent:
			format += " silent"
		case a == doTimeout && arg == i:
			format = "abdicate %[1]s"
		}
		lines = append(lines, strings.Split(fmt.Sprintf(format, sp.name(i), sp.name(arg), value), "\n")...)
	}
	return lines
}

// AfterFaults reports whether the last write of a path follows at least one of each kind of crash,
// timeout, lost disk, snapshot and membership change that the bounds allow.
func (sp *Space) AfterFaults(path []Event) (after bool) {
	missing := sp.bounds.budgets()
	missing[doLead] = 0
	missing[doWrite] = 0
	missing[doBarrier] = 0
	for _, ev := range path {
		if a, _, _ := ev.parts(); a == doWrite {
			after = slices.Max(missing[:]) == 0
		} else if a < budgeted {
			missing[a] = 0
		}
	}
	return after
}
