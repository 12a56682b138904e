// Package grader checks a Zab server by searching every run of an ensemble of them within bounds.
//
// A stage is a list of searches. Each begins with a new ensemble, plays an optional opening, and then
// tries every order of the messages and of a budget of writes, elections, reconnections and crashes.
package grader

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quoll/internal/study/course/node"
	"quoll/internal/study/search"
)

type stage struct {
	name            string
	untilDiscovered bool
	searches        []bounds
}

type bounds struct {
	title    string
	budget   budget // including what the opening uses
	opening  func(*opening)
	thorough bool // it runs only on request
	five     bool // it has five servers instead of three
}

const (
	a = 0
	b = 1
	c = 2
)

// stages has its cheapest searches first. A budget is writes, elections, reconnections and crashes.
var stages = []stage{
	{name: "broadcast", searches: []bounds{
		{title: "one write", budget: budget{1, 0, 0, 0}},
		{title: "three writes", budget: budget{3, 0, 0, 0}},
		{title: "three writes while C is down", budget: budget{3, 0, 0, 0}, opening: func(o *opening) { o.stop(c) }},
		{title: "five servers and a write", budget: budget{1, 0, 0, 0}, five: true},
		{title: "two writes while two of five servers are down", budget: budget{2, 0, 0, 0}, opening: keepUp(3), five: true},
		{title: "two writes while three of five servers are down", budget: budget{2, 0, 0, 0}, opening: keepUp(2), five: true},
	}},
	{name: "discovery", untilDiscovered: true, searches: []bounds{
		{title: "two writes and an election", budget: budget{2, 1, 0, 0}},
		{title: "a write and two elections", budget: budget{1, 2, 0, 0}},
		{title: "two writes and two elections", budget: budget{2, 2, 0, 0}, thorough: true},
		{title: "an election among three of five servers", budget: budget{1, 1, 0, 0}, opening: commitWithoutTwo, five: true},
	}},
	{name: "synchronization", searches: []bounds{
		{title: "two writes and an election", budget: budget{2, 1, 0, 0}},
		{title: "two writes and a reconnection", budget: budget{2, 0, 1, 0}},
		{title: "a write and an election after the logs have diverged", budget: budget{3, 3, 0, 0}, opening: diverge},
		{title: "a write and an election in a later epoch", budget: budget{3, 2, 0, 0}, opening: restartCounter},
		{title: "a write, an election and a reconnection", budget: budget{1, 1, 1, 0}},
		{title: "three writes and an election", budget: budget{3, 1, 0, 0}},
		{title: "a write and two elections", budget: budget{1, 2, 0, 0}},
		{title: "two writes and two elections", budget: budget{2, 2, 0, 0}, thorough: true},
		{title: "an election among three of five servers", budget: budget{1, 1, 0, 0}, opening: commitWithoutTwo, five: true},
		{title: "an election after two of five have synchronized", budget: budget{1, 2, 1, 0}, opening: synchronizeTwo, five: true},
		{title: "a reconnection while two of five are down", budget: budget{2, 0, 1, 0}, opening: keepUp(3), five: true},
		{title: "a reconnection while three of five are down", budget: budget{2, 0, 1, 0}, opening: keepUp(2), five: true},
	}},
	{name: "crashes", searches: []bounds{
		{title: "two writes and a crash", budget: budget{2, 0, 0, 1}},
		{title: "a write, an election and a crash", budget: budget{1, 1, 0, 1}},
		{title: "an election and a crash while A's write is dropped", budget: budget{1, 2, 0, 1}, opening: dropWrite},
		{title: "an election and a crash after the logs have diverged", budget: budget{2, 2, 0, 1}, opening: replaceWrite},
		{title: "a write, an election and a crash in a later epoch", budget: budget{1, 2, 0, 1}, opening: changeLeader},
		{title: "an election and a crash while C is behind", budget: budget{1, 2, 0, 1}, opening: leaveBehind},
		{title: "an election and a crash while a write is inherited", budget: budget{1, 2, 0, 1}, opening: inherit},
		{title: "two elections and a crash", budget: budget{0, 2, 0, 1}},
		{title: "two writes, an election and a crash", budget: budget{2, 1, 0, 1}},
		{title: "a write, two elections and a crash", budget: budget{1, 2, 0, 1}, thorough: true},
	}},
}

// changeLeader establishes B as the leader of all three.
func changeLeader(o *opening) {
	o.do(event{kind: elect, server: b})
	o.join(c, b)
	o.join(a, b)
}

// restartCounter commits x and y and then changes the leader, so that the next write has the
// highest zxid but a lower counter than y.
func restartCounter(o *opening) {
	o.do(event{kind: write, server: a})
	o.do(event{kind: write, server: a})
	o.settle(a, b)
	o.settle(a, c)
	changeLeader(o)
}

// leaveBehind commits x without C. Then B wins an election, and C connects to it.
func leaveBehind(o *opening) {
	o.do(event{kind: write, server: a})
	o.settle(a, b)
	o.do(event{kind: elect, server: b})
	o.do(event{kind: follow, server: c, other: b})
}

// inherit leaves x on A alone. Then A wins an election and B connects to it, so that B can get x
// only through synchronization.
func inherit(o *opening) {
	o.do(event{kind: write, server: a})
	o.do(event{kind: elect, server: a})
	o.do(event{kind: follow, server: b, other: a})
}

// dropWrite leaves x on A alone, and establishes B without it. Then A connects to B.
func dropWrite(o *opening) {
	o.do(event{kind: write, server: a})
	o.do(event{kind: elect, server: b})
	o.join(c, b)
	o.do(event{kind: follow, server: a, other: b})
}

// replaceWrite also gives B the write y, so that A gets another history of the same length.
func replaceWrite(o *opening) {
	dropWrite(o)
	o.do(event{kind: write, server: b})
}

// diverge leaves x on A alone, and y, from a later epoch, on B alone. Then A, whose last zxid is
// higher than C's but whose epoch is lower, wins an election with C.
func diverge(o *opening) {
	o.do(event{kind: write, server: a})
	o.do(event{kind: elect, server: b})
	o.join(c, b)
	o.do(event{kind: write, server: b})
	o.do(event{kind: elect, server: a})
	o.join(c, a)
}

// opening leads to the first state of a search. It depends on no particular messages.
type opening struct {
	*world
}

func (o *opening) do(e event) {
	if o.failure != nil {
		return
	}
	if !slices.Contains(o.events(nil), e) {
		o.fail(progress, "%v has resigned, although no follower has a more recent history", node.ID(o.winner))
		return
	}
	o.perform(e)
}

func (o *opening) join(follower, leader uint8) {
	o.do(event{kind: follow, server: follower, other: leader})
	o.settle(follower, leader)
}

// settle delivers messages between two servers until none is left.
func (o *opening) settle(i, j uint8) {
	for n := 0; o.failure == nil && max(o.inbox[i][j], o.inbox[j][i]) > empty; n++ {
		if n == longestQueue {
			o.fail(limits, "%v and %v do not stop sending messages", node.ID(i), node.ID(j))
		} else if o.inbox[i][j] > empty {
			o.do(event{kind: receive, server: i, other: j})
		}
		i, j = j, i
	}
}

// stop takes servers down for good.
func (o *opening) stop(servers ...uint8) {
	for _, i := range servers {
		o.cutOff(i, "%v goes down and stays down")
		o.roles[i].down = true
	}
}

// cutOff closes a server's connections. format says why, in the report.
func (o *opening) cutOff(i uint8, format string) {
	o.leave(i)
	if o.log != nil && o.failure == nil {
		o.log.steps = append(o.log.steps, search.Step{})
		o.log.milestone(fmt.Sprintf(format, node.ID(i)))
	}
}

// The limits of one search. A textbook solution needs a fraction of them.
const (
	mostStates   = 30_000_000
	mostMachines = 200_000
	mostMemory   = 2 << 30
)

const nondeterministic = `
Warning: a handler acted differently when it got the same input in the same state again, so this
failure may be misleading. Look for a package variable, a random number, a clock, or a decision that
depends on the order of a map. All runs and servers share a package variable: move it into Server.
`

// grade runs the searches of a stage that have this build's number of servers, up to the first failure.
func (st *stage) grade(create func(node.Host) node.Server, thorough bool) Result {
	result := Result{Stage: st.name, Status: Passed}
	s := &servers{create: create, steps: map[input]*step{}}
	s.machines.Exact, s.messages.Exact = true, true
	for _, bounds := range st.searches {
		if (bounds.thorough && !thorough) || bounds.five != (node.Servers == 5) {
			continue
		}
		start := func(log *transcript) *world {
			w := newWorld(s, log)
			w.left, w.untilDiscovered = bounds.budget, st.untilDiscovered
			if bounds.opening != nil {
				bounds.opening(&opening{w})
			}
			return w
		}
		f, path, states := explore(start(nil))
		result.States += states
		if f == nil {
			continue
		}
		result.fail(f, bounds.title)
		if path != nil {
			log := new(transcript)
			w := start(log)
			for _, e := range path {
				w.perform(e)
			}
			var text strings.Builder
			log.write(&text)
			result.Report += text.String()
		}
		if f.rule != returns && !s.deterministic() {
			result.Report += nondeterministic
		}
		break
	}
	return result
}

// explore searches on from the state of w. The path leads to the failure, and is nil if no single
// run shows it.
func explore(w *world) (f *failure, path []event, states int) {
	if w.failure != nil {
		return w.failure, []event{}, 0
	}
	s := search.Search[event]{MaxStates: mostStates, MaxMemory: mostMemory}
	var from state
	var events []event
	reached := w.left.writes == 0 || w.up() < node.Quorum // such a search has no goal
	try := func(e event) bool {
		w.state = from
		w.perform(e)
		if w.failure != nil {
			path = append(s.Path(), e)
		} else if s.Add(w.bytes(), e) && !reached {
			reached = w.reachedGoal()
		}
		return w.failure == nil
	}
	err := s.Run(context.Background(), w.bytes(), func(encoded []byte) {
		copy(from.bytes(), encoded)
		w.state = from
		events = w.events(events[:0])
		for _, e := range events {
			var crashes []crashPoint
			if try(e) && from.left.crashes > 0 {
				crashes, w.failure = w.crashPoints(w.last)
			}
			for e.crash = 1; int(e.crash) <= len(crashes) && try(e); {
				e.crash++
			}
			if len(w.machines.Values) > mostMachines {
				w.fail(limits, "single servers have over %d different states", mostMachines)
			}
			if w.failure != nil {
				s.Stop()
				return
			}
		}
	})
	switch {
	case err != nil:
		w.fail(limits, "the search was given up after %d states: %v", s.States, err)
	case !reached && w.untilDiscovered:
		w.fail(progress, "in no run is a write delivered and every election followed by Discovered")
	case !reached:
		w.fail(progress, "in no run do the writes reach all servers, the last one after all faults and elections")
	}
	return w.failure, path, s.States
}
