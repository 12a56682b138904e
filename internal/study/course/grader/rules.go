package grader

import (
	"fmt"
	"math"
	"slices"

	"quoll/internal/study/course/node"
)

// rule is something that a solution must guarantee.
type rule struct{ name, meaning string }

// The rules refer only to what servers report to their hosts, never to their state or their
// messages.
var (
	agreement = &rule{"agreement", "All servers deliver the clients' writes in the same order, each once."}
	order     = &rule{"primary order", "A leader computes each write from all that it has delivered or " +
		"proposed before, so the write must be delivered directly after exactly those."}
	durability = &rule{"no lost write", "Once any server has delivered a write, every later leader has it."}
	oneLeader  = &rule{"one leader per epoch", "Each leader has an epoch of its own, above those from before its election."}
	progress   = &rule{"progress", "A leader that has a quorum and is left in peace commits its writes."}
	returns    = &rule{"handlers return", "A handler does not panic, block, loop forever or end the process."}
	protocol   = &rule{"order of announcements", "Only a leader calls Discovered, once, and later Ready."}
	anySize    = &rule{"any number of servers", "A solution compiles with three servers and with five."}
	limits     = &rule{"finite search", "A few events lead to a limited number of states. A counter, a debug log or " +
		"messages that answer each other forever can prevent that."}
)

// failure is a broken rule.
type failure struct {
	rule *rule
	text string
}

func fail(r *rule, format string, args ...any) *failure {
	return &failure{r, fmt.Sprintf(format, args...)}
}

func (w *world) fail(r *rule, format string, args ...any) {
	if w.failure == nil {
		w.failure = fail(r, format, args...)
	}
}

// values are the clients' writes, in the order in which they are made. Number 0 is none.
var values = [...]string{"nothing", "x", "y", "z"}

const mostElections = 4

// facts are what the grader remembers of a run, whether or not any server does.
type facts struct {
	left  budget
	roles [node.Servers]role

	made      uint8 // the number of the last write
	writes    [len(values)]writeFacts
	committed [len(values)]uint8 // the writes that some server has delivered, in order, and then 0
	lastIsNew bool               // the last write was made after all faults and elections

	epochs    [mostElections + 1]uint8 // those announced, descending
	elections uint8
	winner    uint8 // of the last election
	calm      bool  // nothing has happened that excuses the winner from making progress
}

type role struct {
	down, leading, ready bool
	invited              [node.Servers]bool // it may follow these leaders without using up a reconnect

	delivered uint8 // since it started
	floor     uint8 // the highest epoch at the time of its election
	epoch     uint8 // the one that it has announced
	lastWrite uint8 // as this epoch's leader
}

type writeFacts struct {
	after       uint8 // the write on which it builds
	epoch       uint8 // of its leader
	committedBy uint8 // the highest epoch at the time of its first delivery
}

// addWrite records a client's write to leader i, and returns its number.
func (f *facts) addWrite(i uint8) uint8 {
	r := &f.roles[i]
	after := r.lastWrite
	if after == 0 && r.delivered > 0 {
		after = f.committed[r.delivered-1]
	}
	f.made++
	f.left.writes--
	f.writes[f.made], r.lastWrite = writeFacts{after: after, epoch: r.epoch}, f.made
	f.lastIsNew = f.left == budget{}
	return f.made
}

func (f *facts) addElection(i uint8) {
	f.left.elections--
	f.elections++
	f.winner, f.calm = i, true
	f.roles[i].leading, f.roles[i].floor = true, f.epochs[0]
	for j := range f.roles {
		f.roles[j].invited[i] = j != int(i)
	}
}

// up returns the number of servers that have not been stopped.
func (f *facts) up() (n int) {
	for _, r := range f.roles {
		if !r.down {
			n++
		}
	}
	return n
}

// isSettled reports whether the winner is ready, and no server can have promised a higher epoch.
func (f *facts) isSettled() bool { return f.roles[f.winner].ready && f.elections <= 1 }

func (w *world) checkEffect(i uint8, e *effect) {
	switch r, id := &w.roles[i], node.ID(i); e.kind {
	case delivers:
		w.checkDelivery(id, e.txns[0].Value)
	case discovers:
		w.checkDiscovery(id, e.epoch, e.txns)
	case becomesReady:
		if r.epoch == 0 {
			w.fail(protocol, "%v calls Ready, but is not a leader that has called Discovered", id)
		}
		r.ready = true
	case resigns:
		if i == w.winner && w.calm && w.isSettled() {
			w.fail(progress, "%v resigns, although it is established and has no rival", id)
		}
		if r.leading {
			w.leave(i)
		}
	default:
	}
}

func (w *world) checkDelivery(id node.ID, value string) {
	n := w.roles[id].delivered
	number, previous := uint8(max(slices.Index(values[:w.made+1], value), 0)), uint8(0)
	if n > 0 {
		previous = w.committed[n-1]
	}
	switch expected, after := w.committed[n], w.writes[number].after; {
	case number == 0:
		w.fail(agreement, "%v delivers %q, which no client wrote", id, value)
	case slices.Contains(w.committed[:n], number):
		w.fail(agreement, "%v delivers %s a second time", id, value)
	case expected != 0 && expected != number:
		w.fail(agreement, "%v delivers %s at position %d, where %s was delivered before", id, value, n+1, values[expected])
	case after != previous:
		w.fail(order, "%v delivers %s after %s, but its leader proposed it after %s",
			id, value, values[previous], values[after])
	case expected == 0 && w.up() < node.Quorum:
		w.fail(durability, "%v delivers %s, which only %d of %d servers can have; the others could elect a leader without it",
			id, value, w.up(), node.Servers)
	case expected == 0:
		w.committed[n], w.writes[number].committedBy = number, w.epochs[0]
	}
	w.roles[id].delivered++
}

func (w *world) checkDiscovery(id node.ID, epoch int, history []node.Txn) {
	switch r := &w.roles[id]; {
	case !r.leading || r.epoch != 0:
		w.fail(protocol, "%v calls Discovered, but is not a leader in discovery", id)
	case epoch < 1 || epoch > math.MaxUint8:
		w.fail(oneLeader, "%v announces epoch %d, which is not between 2 and %d", id, epoch, math.MaxUint8)
	case slices.Contains(w.epochs[:], uint8(epoch)):
		w.fail(oneLeader, "%v announces epoch %d, which has had a leader before", id, epoch)
	case uint8(epoch) < r.floor:
		w.fail(oneLeader, "%v announces epoch %d, but was elected after epoch %d began", id, epoch, r.floor)
	default:
		r.epoch = uint8(epoch)
		r.floor = 0
		w.epochs[mostElections] = uint8(epoch)
		slices.Sort(w.epochs[:])
		slices.Reverse(w.epochs[:])
	}
	for n, number := range w.committed {
		if number != 0 && int(w.writes[number].committedBy) < epoch &&
			(n >= len(history) || history[n].Value != values[number]) {
			w.fail(durability, "%v begins epoch %d with the history %v, but %s was already delivered at position %d",
				id, epoch, history, values[number], n+1)
		}
	}
}

// checkState checks the state after an event.
func (w *world) checkState(e event) {
	if w.failure != nil {
		return
	}
	if e.kind == write && w.writes[w.made].committedBy != 0 {
		w.fail(durability, "%v delivers %s before any other server has heard of it; the others could elect a leader without it",
			node.ID(e.server), values[w.made])
	}
	for i, r := range w.roles {
		if missing := w.committed[r.delivered]; r.ready && missing != 0 && w.writes[missing].epoch < r.epoch {
			w.fail(durability, "%v accepts writes in epoch %d without having delivered %s, a committed write of epoch %d",
				node.ID(i), r.epoch, values[missing], w.writes[missing].epoch)
		}
	}
	if (w.calm || w.isSettled()) && w.roles[w.winner].leading {
		w.checkProgress()
	}
}

// checkProgress checks that an undisturbed or settled leader has finished its work when no message
// is left.
func (w *world) checkProgress() {
	leader, r := node.ID(w.winner), &w.roles[w.winner]
	var followers, current int
	var behind node.ID
	for j := range uint8(node.Servers) {
		switch {
		case w.inbox[leader][j] > empty || w.inbox[j][leader] > empty:
			return
		case !w.connected(w.winner, j):
			continue
		case w.roles[j].delivered >= r.delivered:
			current++
		default:
			behind = node.ID(j)
		}
		followers++
	}
	const quiet = "%v has a quorum and no message is in flight, yet "
	switch {
	case followers+1 < node.Quorum:
	case r.epoch == 0:
		w.fail(progress, quiet+"it has not called Discovered", leader)
	case !r.ready:
		w.fail(progress, quiet+"it has not called Ready", leader)
	case r.lastWrite != 0 && !slices.Contains(w.committed[:r.delivered], r.lastWrite):
		w.fail(progress, quiet+"it has not delivered %s", leader, values[r.lastWrite])
	case current == 0 || (current < followers && w.isSettled()):
		w.fail(progress, quiet+"its follower %v has not delivered %s",
			leader, behind, values[w.committed[w.roles[behind].delivered]])
	}
}

// reachedGoal reports whether a run shows that the solution does something. Without it, a leader
// that always resigns would break no rule.
func (w *world) reachedGoal() bool {
	if w.untilDiscovered {
		return w.left == budget{} && w.epochs[w.elections] != 0 && w.committed[0] != 0
	}
	for _, r := range w.roles {
		if !r.down && !slices.Contains(w.committed[:r.delivered], w.made) {
			return false
		}
	}
	// After one election, a write from before it must have survived as well.
	return w.lastIsNew && (w.made == 1 || w.elections > 1 || w.writes[w.committed[0]].epoch == 1)
}
