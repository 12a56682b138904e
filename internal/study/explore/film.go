package explore

import (
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"quoll/internal/study/film"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// Limits of a film, as for scenarios.
const (
	maxFrames  = 20_000
	maxEntries = 8
)

// IsTrace distinguishes a script from a scenario, which can begin with the same line.
func IsTrace(text string) bool {
	own := strings.Fields("---- explore election establish lead follow elect propose deliver sync")
	found := false
	for line := range strings.Lines(text) {
		words := append(strings.Fields(line), "")
		if words[0] == "client" { // and it may have one of those names
			return false
		}
		command, _, _ := strings.Cut(line, "#")
		listsVoters := words[0] == "ensemble" && strings.Contains(command, " list=")
		found = found || listsVoters || (slices.Contains(own, words[0]) && !strings.HasPrefix(line, "  "))
	}
	return found
}

// recording is a film with one frame for each command.
type recording struct {
	film.Film
	flights map[int]int // from the ID of a message in flight to its index in Messages
}

// Film plays the script, without searching, and records it for the lab. A violation is part of the
// film, not an error.
func (p *Profile) Film() (*film.Film, error) {
	if len(p.script) > maxFrames {
		return nil, fmt.Errorf("the trace is too long for the lab, which shows up to %d steps", maxFrames)
	}
	r := &recording{Trace: true, Clients: []film.Client{}, flights: map[int]int{}}
	in := p.interpreter()
	hash := fnv.New64a()
	deviation := p.deviation()
	for _, l := range p.script {
		step, err := in.Run(strings.TrimSuffix(l.text, " quiet"))
		var broken *zabtest.Broken
		if err != nil && !errors.As(err, &broken) {
			if deviation != 0 {
				err = fmt.Errorf("%w; line %d differs from its transcript: if the trace comes from a changed protocol, "+
					"build the lab from the same code with `make lab`", err, deviation)
			}
			return nil, fmt.Errorf("line %d: %w", l.number, err)
		}
		fmt.Fprintln(hash, step.Events)
		frame := film.Frame{Done: len(r.Frames) + 1, Fixed: true, Events: eventsOf(l.text, step.Events)}
		if l.number == deviation {
			frame.Events = append(frame.Events, film.Event{Kind: "deviates"})
		}
		own := r.capture(in, &frame, step)
		if broken == nil {
			broken = own
		}
		if broken != nil && len(r.Violations) == 0 {
			text := strings.TrimPrefix(broken.Error(), broken.Name+": ")
			r.Violations = []film.Violation{{Frame: len(r.Frames), Check: broken.Name, Text: text}}
		}
		r.Script, r.Frames = append(r.Script, l.text), append(r.Frames, frame)
	}
	r.Hash = fmt.Sprintf("%016x", hash.Sum64())
	return &r.Film, nil
}

// eventsOf converts a command and its transcript.
func eventsOf(command string, transcript []string) []film.Event {
	events := []film.Event{{Kind: "statement", Args: []string{command}}}
	for _, line := range transcript {
		who, text, _ := strings.Cut(line, " ")
		if z, synced := strings.CutPrefix(text, "syncs its log: last="); synced && z != "0:0" {
			events = append(events, film.Event{Who: who, Kind: "durable", Args: []string{z}})
		} else if who != "BROKEN" {
			events = append(events, film.Event{Who: who, Kind: "trace", Args: []string{text}})
		}
	}
	return events
}

// capture adds the state after a step to its frame, and checks the user's invariants.
func (r *recording) capture(in interpreter, frame *film.Frame, step zabtest.Step) (broken *zabtest.Broken) {
	var servers []film.Server
	var flights []zabtest.Flight
	switch in := in.(type) {
	case *electionSpace:
		servers, flights = in.scene()
	case *zabtest.Script:
		for _, s := range in.Servers() {
			servers = append(servers, describeServer(&s))
		}
		flights, frame.Blocked = in.Network()
		broken = checkOwn(in.Servers())
	}
	for _, s := range servers {
		frame.Servers, r.Servers = append(frame.Servers, len(r.Servers)), append(r.Servers, s)
	}
	now, flying := len(r.Frames), map[int]int{}
	for _, f := range flights {
		index, known := r.flights[f.ID]
		if !known {
			words := strings.Fields(f.Text)
			if len(words) > 1 {
				words[1] = words[1][strings.IndexByte(words[1], '=')+1:]
			}
			index = len(r.Messages)
			r.Messages = append(r.Messages, film.Message{
				From: f.From, To: f.To, Kind: words[0], N: 1, Text: f.Text, Sent: now, Ended: -1,
				Label: strings.Join(words[:min(len(words), 2)], " "),
			})
		}
		flying[f.ID] = index
		delete(r.flights, f.ID)
	}
	silent := strings.HasPrefix(step.Command, "establish") || strings.HasPrefix(step.Command, "converge")
	for _, index := range r.flights {
		m := &r.Messages[index]
		arrives := func(event string) bool { return strings.HasPrefix(event, m.From+"→"+m.To) }
		m.Ended, m.Lost = now, !silent && !slices.ContainsFunc(step.Events, arrives)
	}
	r.flights = flying
	return broken
}

func describeServer(s *zabtest.ServerState) film.Server {
	d := film.Server{Name: s.Name, Role: "down", Accepted: uint32(s.AcceptedEpoch), Current: uint32(s.CurrentEpoch)}
	var committed, applied zab.Zxid
	if p := s.Peer; p != nil {
		d.Role, d.Phase = strings.ToLower(p.Role().String()), strings.ToLower(p.Phase().String())
		d.Leader = strings.TrimPrefix(zabtest.Name(p.Leader()), "-")
		for _, id := range p.Ensemble().Voters() {
			d.Voters += zabtest.Name(id)
		}
		committed, applied = p.Committed(), p.Delivered()
	}
	snapshot, txns := s.Logged()
	if snapshot != 0 {
		d.Snapshot = zabtest.Z(snapshot)
	}
	d.Earlier = max(0, len(txns)-maxEntries)
	for _, t := range txns[d.Earlier:] {
		e := film.Entry{Zxid: zabtest.Z(t.Zxid), Text: fmt.Sprintf("%.24s", t.Data), State: "durable"}
		unsynced := !slices.ContainsFunc(s.Durable, func(u zab.Txn) bool { return u.Zxid == t.Zxid })
		e.Unsynced = unsynced && t.Zxid <= committed
		switch {
		case t.Zxid <= applied:
			e.State = "applied"
		case t.Zxid <= committed:
			e.State = "committed"
		case unsynced:
			e.State = "appended"
		}
		d.Log = append(d.Log, e)
	}
	return d
}

// scene returns the voters and the notifications in flight at the end of a script.
func (sp *electionSpace) scene() (servers []film.Server, flights []zabtest.Flight) {
	for i := range uint32(electionVoters) {
		v, own := sp.voters.Values[sp.initial[i][i]], ownVote(i)
		s := film.Server{
			Name: zabtest.Name(own.Leader), Role: strings.ToLower(v.State().String()), Vote: zabtest.Name(v.Vote().Leader),
			Accepted: uint32(own.Epoch), Current: uint32(own.Epoch), Snapshot: zabtest.Z(own.Zxid),
		}
		if s.Role != "looking" {
			s.Leader = s.Vote
		}
		servers = append(servers, s)
		for j, number := range sp.initial[i] {
			if j != int(i) && number != 0 {
				n := sp.notifications.Values[number]
				flights = append(flights, zabtest.Flight{
					ID: (int(number)*electionVoters+int(i))*electionVoters + j, From: zabtest.Name(zab.ServerID(j + 1)), To: s.Name,
					Text: fmt.Sprintf("Vote %s round=%d %v", zabtest.Name(n.Vote.Leader), n.Round, n.State),
				})
			}
		}
	}
	return servers, flights
}
