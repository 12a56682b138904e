package explore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"

	"quoll/election"
	"quoll/internal/study/deep"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// electionVoters is the number of voters that run.
const electionVoters = 3

// electionEnsembles has the voters for each first line of a script. D and E stay down.
var electionEnsembles = map[string][]zab.ServerID{"election": {1, 2, 3}, "election voters=5": {1, 2, 3, 4, 5}}

// electionSpace is the leader election of three voters without Zab. A has the most recent history.
// As in the real mesh, a connection holds only the newest notification in each direction. It also
// interprets scripts, which consist of a key of electionEnsembles and then electionCommands.
type electionSpace struct {
	bounds  zabtest.Bounds
	used    zabtest.Bounds
	initial electionState

	voters        deep.Table[voter]
	notifications deep.Table[election.Notification]
	steps         map[voterInput]*voterStep
	ensemble      *zab.Ensemble

	transition zabtest.Transition
	transcript *[]string // nil during a search
}

// electionState has a row for each server: its state on the diagonal, and elsewhere the
// notification on its way from another server. The last row counts the crashes and timeouts.
type electionState [electionVoters + 1][electionVoters]uint32

// The events. An Event is the kind times 16, plus the server times 4, plus the other server.
const (
	restartVoter = iota
	leaveRole
	tickVoter
	deliverVote
	reconnect // only an input
)

var electionCommands = [...]string{"crash %[1]c", "abdicate %[1]c", "tick %[1]c", "deliver %[2]c %[1]c"}

// voter is an Election and an independent record of what it has received in the current election.
type voter struct {
	*election.Election
	received [electionVoters]election.Notification
}

type voterInput struct {
	state, notification uint32
	kind, self, other   uint32
}

type voterStep struct {
	next    uint32
	sends   [electionVoters]uint32
	decided zab.ServerID
	broken  *zabtest.Broken
}

func ownVote(i uint32) election.Vote {
	return election.Vote{Leader: zab.ServerID(i + 1), Epoch: 1, Zxid: zab.MakeZxid(1, 2-uint64(min(i, 1)))}
}

// Run implements interpreter.
func (sp *electionSpace) Run(command string) (zabtest.Step, error) {
	step := zabtest.Step{Command: command}
	if voters := electionEnsembles[command]; voters != nil {
		*sp = electionSpace{steps: map[voterInput]*voterStep{}}
		sp.ensemble, _ = zab.NewEnsemble(zab.EnsembleConfig{Voters: voters})
		sp.voters.Shared = deep.Shared{reflect.TypeFor[*zab.Ensemble]()}
		sp.voters.Intern(new(voter))
		sp.notifications.Intern(new(election.Notification))
		for i := range uint32(electionVoters) {
			sp.apply(&sp.initial, voterInput{kind: restartVoter, self: i})
		}
		return step, nil
	}
	sp.transcript = &step.Events
	defer func() { sp.transcript = nil }()
	for ev := range zabtest.Event(16 * len(electionCommands)) {
		if sp.Commands([]zabtest.Event{ev})[0] != command {
			continue
		}
		if possible := sp.perform(&sp.initial, ev); possible {
			if b := sp.transition.Broken; b != nil {
				return step, b
			}
			return step, nil
		}
	}
	return step, fmt.Errorf("%q is not possible here; after the line `election` or `election voters=5`, "+
		"the commands are deliver A B, tick A, abdicate A and crash A", command)
}

func (sp *electionSpace) bound(b zabtest.Bounds) error {
	if b != (zabtest.Bounds{Elections: b.Elections, Crashes: b.Crashes, Timeouts: b.Timeouts}) {
		return errors.New("a search of the election has only the bounds elections, crashes and timeouts")
	}
	sp.bounds, sp.initial[electionVoters] = b, [electionVoters]uint32{}
	return nil
}

func (g *electionState) encode(b []byte) []byte {
	for _, row := range g {
		for _, n := range row {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	return b
}

func (sp *electionSpace) Initial() []byte { return sp.initial.encode(nil) }

func (sp *electionSpace) Expand(state []byte, visit func(*zabtest.Transition)) {
	var from electionState
	for i := 0; len(state) > 0; i++ {
		v, n := binary.Uvarint(state)
		from[i/electionVoters][i%electionVoters], state = uint32(v), state[n:]
	}
	limits := [...]int{restartVoter: sp.bounds.Crashes, leaveRole: sp.bounds.Timeouts}
	for ev := range zabtest.Event(16 * len(electionCommands)) {
		kind := ev / 16
		if kind <= leaveRole && int(from[electionVoters][kind]) == limits[kind] {
			continue
		}
		g, t := from, &sp.transition
		if possible := sp.perform(&g, ev); !possible {
			continue
		}
		round := uint64(0)
		t.Commits = true
		for i := range electionVoters {
			v := sp.voters.Values[g[i][i]]
			round = max(round, v.Round())
			t.Commits = t.Commits && v.State() != election.Looking && v.Vote() == sp.voters.Values[g[0][0]].Vote()
		}
		if round <= uint64(sp.bounds.Elections) || t.Broken != nil {
			sp.used.Elections = max(sp.used.Elections, int(round))
			sp.used.Crashes = max(sp.used.Crashes, int(g[electionVoters][restartVoter]))
			sp.used.Timeouts = max(sp.used.Timeouts, int(g[electionVoters][leaveRole]))
			t.Next = g.encode(t.Next)
			visit(t)
		}
	}
}

func (sp *electionSpace) Used() zabtest.Bounds { return sp.used }

// perform applies an event to g, and reports whether it was possible.
func (sp *electionSpace) perform(g *electionState, ev zabtest.Event) bool {
	in := voterInput{kind: uint32(ev / 16), self: uint32(ev / 4 % 4), other: uint32(ev % 4)}
	i, j := in.self, in.other
	if max(i, j) >= electionVoters || (i == j) == (in.kind == deliverVote) || g[i][j] == 0 {
		return false
	}
	sp.transition = zabtest.Transition{Event: ev, Next: sp.transition.Next[:0]}
	if in.kind == deliverVote {
		in.notification, g[i][j] = g[i][j], 0
	} else if in.kind != tickVoter {
		g[electionVoters][in.kind]++
	}
	sp.apply(g, in)
	for other := range uint32(electionVoters) {
		if in.kind == restartVoter && other != i {
			sp.apply(g, voterInput{kind: reconnect, self: other, other: i})
		}
	}
	return true
}

func (sp *electionSpace) apply(g *electionState, in voterInput) {
	in.state = g[in.self][in.self]
	step := sp.steps[in]
	if step == nil {
		step = sp.execute(in)
		sp.steps[in] = step
	}
	g[in.self][in.self] = step.next
	for to, n := range step.sends {
		if n != 0 {
			g[to][in.self] = n
		}
	}
	if step.broken != nil {
		sp.transition.Broken = step.broken
	}
	if sp.transcript != nil {
		*sp.transcript = append(*sp.transcript, sp.describe(in, step)...)
	}
}

func (sp *electionSpace) describe(in voterInput, step *voterStep) []string {
	format := [...]string{
		restartVoter: "%[1]c starts", leaveRole: "%[1]c decides to look for a leader again", tickVoter: "%[1]c ticks",
		deliverVote: "%[2]c→%[1]c %[3]v, votes for %s in round %d", reconnect: "%[1]c reconnects to %[2]c",
	}[in.kind]
	n := sp.notifications.Values[in.notification]
	events := []string{fmt.Sprintf(format, 'A'+in.self, 'A'+in.other, n.State, zabtest.Name(n.Vote.Leader), n.Round)}
	if step.decided != 0 {
		events = append(events, fmt.Sprintf("%c decides that %s leads", 'A'+in.self, zabtest.Name(step.decided)))
	}
	return events
}

// execute runs the Election as package replica does.
func (sp *electionSpace) execute(in voterInput) (step *voterStep) {
	step = &voterStep{next: in.state}
	defer func() {
		if r := recover(); r != nil {
			step.broken = &zabtest.Broken{Name: "panic", Text: fmt.Sprint(r)}
		}
	}()
	v := sp.voters.Copy(in.state)
	own, other := ownVote(in.self), zab.ServerID(in.other+1)
	out := new(election.Out)
	switch in.kind {
	case restartVoter:
		v.Election = election.New(election.Config{
			ID: own.Leader, Ensemble: sp.ensemble, AcceptNonMembers: true, Heartbeats: true,
			FinalizeTicks: 1, ResendTicks: 1, MaxResendTicks: 1,
		})
		v.SetIdentity(election.Identity{Ensemble: sp.ensemble, EstablishedID: 1, HistoryID: 1, Supports: true})
		for _, id := range sp.ensemble.Voters()[:electionVoters] {
			v.Connected(id, out)
		}
	case tickVoter:
		v.Tick(out)
	case deliverVote:
		v.received[in.other] = *sp.notifications.Values[in.notification]
		v.Receive(other, v.received[in.other], out)
	case reconnect:
		v.received[in.other] = election.Notification{}
		v.Disconnected(other)
		v.Connected(other, out)
	}
	if in.kind <= leaveRole || out.Deserted {
		clear(v.received[:])
		v.Start(own, out)
	}
	if why := v.check(own, out.Decided, len(sp.ensemble.Voters())); why != "" {
		step.broken = &zabtest.Broken{Name: "wrong election", Server: own.Leader, Text: why}
	}
	for _, s := range out.Send {
		if s.To <= electionVoters {
			step.sends[s.To-1] = sp.notifications.Intern(&s.N)
		}
	}
	v.Normalize()
	step.next, step.decided = sp.voters.Intern(v), out.Decided
	return step
}

// check returns the invariant of package election that the voter has just violated, or "".
func (v *voter) check(own election.Vote, decided zab.ServerID, voters int) string {
	agrees := func(n election.Notification) bool { return n.Round == v.Round() && n.Vote == v.Vote() }
	votes := 1 // its own
	for _, n := range v.received {
		if agrees(n) {
			votes++
		}
	}
	switch {
	case v.State() == election.Looking && election.Better(own, v.Vote()):
		return "votes for a server whose history is older than its own"
	case decided == own.Leader && 2*votes <= voters:
		return fmt.Sprintf("leads without a quorum of votes in round %d", v.Round())
	case decided != 0 && decided != own.Leader && !agrees(v.received[decided-1]):
		return fmt.Sprintf("follows %s without that server's own vote in round %d", zabtest.Name(decided), v.Round())
	}
	return ""
}

func (*electionSpace) Commands(path []zabtest.Event) (lines []string) {
	for _, ev := range path {
		lines = append(lines, fmt.Sprintf(electionCommands[ev/16], 'A'+ev/4%4, 'A'+ev%4))
	}
	return lines
}

func (sp *electionSpace) AfterFaults(path []zabtest.Event) bool {
	var n [len(electionCommands)]int
	for _, ev := range path {
		n[ev/16]++
	}
	return n[restartVoter] == sp.bounds.Crashes && n[leaveRole] == sp.bounds.Timeouts
}
