package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quoll/internal/study/film"
	"quoll/internal/study/switches"
	"quoll/jepsen/check"
	"quoll/zab"
)

// Limits of a film, so that no script can exhaust a browser.
const (
	maxFrames     = 20_000
	maxFilmEvents = 2_000_000
)

var errFilmTooLong = fmt.Errorf(
	"the run is too long for the lab and for expect, which record up to %d steps; shorten or shrink it", maxFrames)

// Film plays a scenario and records it for the lab, whose internal format the result has. Of a
// script with "each", it plays the first value. Heartbeats are left out unless requested. A
// violation is part of the film, not an error.
func Film(script string, heartbeats bool) (*film.Film, error) {
	switches.Reset()
	c := newCamera(newScenario(nil), heartbeats)
	sc, err := readScript(script)
	if err != nil {
		return nil, err
	}
	if sc.from > 0 {
		sc.lines, sc.numbers = slices.Insert(sc.lines, 0, fmt.Sprint("param n=", sc.from)), slices.Insert(sc.numbers, 0, 1)
	}
	for i, line := range sc.lines {
		line = strings.Join(strings.Fields(uncommented(line)), " ")
		if line == "" || strings.HasPrefix(line, "each ") {
			continue
		}
		err = c.play(line)
		if errors.Is(err, ErrUnexpected) {
			c.done++
			c.captureFrame(true)
			c.Violations = append(c.Violations, film.Violation{Frame: len(c.Frames) - 1, Check: line, Text: err.Error()})
		} else if err != nil {
			return nil, lineError(sc.numbers[i], line, err)
		}
		if c.w != nil && c.w.violation != nil {
			break
		}
	}
	if c.w == nil {
		return nil, errors.New("the scenario declares no ensemble")
	}
	c.Violations = append(c.Violations, c.clientViolations()...)
	c.Hash = fmt.Sprintf("%016x", c.w.hash)
	return &c.Film, nil
}

// camera records a film. It only observes: a run is the same with and without it. The methods that
// the world calls do nothing on a nil receiver.
type camera struct {
	film.Film
	p          *scenario
	w          *World
	heartbeats bool
	first      *Violation // even if the run has continued

	now     int64 // the instant that the next frame shows
	began   int64 // when the current statement began
	done    int   // completed statements
	events  []film.Event
	changed bool // a message was sent or has ended since the last frame

	servers []*serverView
	clients []*clientView
	asked   int // operations seen
	fired   int // watch events seen
	flights map[any]*flight
	repeats map[route]repeat
	image   *logCopy // the last disk image that the script has taken
}

func newCamera(p *scenario, heartbeats bool) *camera {
	p.camera = &camera{p: p, heartbeats: heartbeats, flights: map[any]*flight{}, repeats: map[route]repeat{}}
	return p.camera
}

// play executes one statement.
func (c *camera) play(line string) (err error) {
	defer func() {
		switch x := recover(); {
		case x == nil:
		case c.w == nil || x == any(errFilmTooLong):
			err = fmt.Errorf("%v", x)
		default: // an assertion of the server, which may have left its state inconsistent
			text, _, _ := strings.Cut(c.w.inNotation(fmt.Sprint(x)), "\n")
			c.w.violation = &Violation{Check: panicked, Text: text, Explanation: explainPanic(stack())}
			c.first = cmp.Or(c.first, c.w.violation)
			c.Frames[len(c.Frames)-1].Fixed = true
			c.Violations = append(c.Violations, film.Violation{Frame: len(c.Frames) - 1, Check: panicked, Text: text})
		}
	}()
	c.Script = append(c.Script, line)
	name, rest, _ := strings.Cut(line, " ")
	if name == "disable" {
		c.Disabled = append(c.Disabled, strings.TrimSpace(rest))
	}
	if c.w != nil && name != "run" && name != "await" {
		c.event("", "statement", "", line)
	}
	err = c.p.do(line)
	if err != nil && !errors.As(err, new(*Violation)) {
		return err
	}
	c.done++
	if c.p.w == nil {
		return nil
	}
	if c.w == nil {
		c.w, c.p.w.camera = c.p.w, c
		c.Unchecked = slices.DeleteFunc(Checks(), func(name string) bool { return selects(c.p.checks, name) })
		c.watchDisks()
	}
	c.afterEvent()
	if c.now < c.w.now { // the last event came before the end of the statement
		c.done--
		c.captureFrame(false)
		c.done++
	}
	c.now, c.began = max(c.now, c.w.now), c.w.now
	c.captureFrame(true)
	return nil
}

// beforeEvent ends the current instant if the next event is later.
func (c *camera) beforeEvent(at int64) {
	if c == nil || at <= c.now {
		return
	}
	if len(c.Frames) > maxFrames || c.w.steps > maxFilmEvents {
		panic(errFilmTooLong)
	}
	c.captureFrame(false)
	c.now = at
}

// afterEvent records a violation. If the script has turned a rule off, the run continues so that
// the consequences can reach a client. The remaining invariants mean nothing then and are not
// checked.
func (c *camera) afterEvent() {
	if c == nil || c.w.violation == nil {
		return
	}
	v := c.w.violation
	if c.first == nil {
		c.first = v
		text := v.Text
		if v.inModel() {
			text, _, _ = strings.Cut(text, "\n") // the stack trace would fill the panel
		}
		if v.Server != 0 {
			text = name(v.Server) + " " + text
		}
		if v.Explanation != "" {
			text = v.Explanation + " (" + text + ")"
		}
		c.Violations = append(c.Violations, film.Violation{Frame: len(c.Frames), Check: v.Check, Text: text})
		c.changed = true
	}
	if len(c.Disabled) > 0 {
		c.w.violation, c.w.plan.Checks = nil, []string{}
	}
}

// clientViolations returns the first anomaly, if any, using only what the clients observed.
func (c *camera) clientViolations() []film.Violation {
	if c.w.violation != nil {
		return nil
	}
	c.w.record.End = c.w.record.Moment()
	h := c.w.record.History
	h.Commits = nil
	found := slices.Concat(check.Monotonic(&h), check.ReadYourWrites(&h), check.Linearizable(&h), check.Durable(&h))
	for _, v := range found {
		if !v.Undecided && selects(c.p.checks, v.Check) {
			at, evidence := v.At.At, []string{}
			for _, op := range slices.Sorted(slices.Values(v.Ops)) {
				if o := &h.Ops[op]; o.Known() {
					at, evidence = max(at, o.Return.At), append(evidence, c.w.clients[o.Client].name()+" "+outcome(o))
				}
			}
			evidence = evidence[max(0, len(evidence)-4):]
			frame, _ := slices.BinarySearchFunc(c.Frames, at, func(f film.Frame, at int64) int { return int(f.At - at) })
			return []film.Violation{{Frame: min(frame, len(c.Frames)-1), Check: v.Check, Text: strings.Join(evidence, " → ")}}
		}
	}
	return nil
}

func (c *camera) event(who, kind, rule string, args ...string) {
	c.events = append(c.events, film.Event{Who: who, Kind: kind, Rule: rule, Args: args})
}

// captureFrame adds a frame if anything visible has happened, or if a statement has ended.
func (c *camera) captureFrame(ended bool) {
	for _, s := range c.servers {
		c.observeServer(s)
	}
	c.observeClients()
	c.observeFlights()
	if !ended && !c.changed && len(c.events) == 0 {
		return
	}
	f := film.Frame{At: c.now, Events: c.events, Done: c.done}
	c.events, c.changed = nil, false
	for _, s := range c.servers {
		f.Servers = append(f.Servers, s.index)
		for _, o := range c.w.servers {
			if c.w.net.direction(s.id, o.id).lanes[linkLane].blocked > 0 {
				f.Blocked = append(f.Blocked, letter(s.id)+letter(o.id))
			}
		}
	}
	for _, cl := range c.clients {
		f.Clients = append(f.Clients, cl.index)
	}
	for _, n := range c.w.checkCounts {
		f.Checked += n
	}
	if ended {
		f.LostWrite = c.lostWrite()
	} else {
		f.Resume = c.interrupted()
	}
	f.Fixed = (!ended && f.Resume == nil) || c.p.ended || c.w.violation != nil
	c.Frames = append(c.Frames, f)
}

// interrupted returns statements that have the effect of the current one up to this instant, or
// nil if there are none.
func (c *camera) interrupted() []string {
	line := c.Script[c.done]
	words, run := strings.Fields(line), fmt.Sprintf("run %dus", c.now-c.began)
	client := c.p.clients[words[0]] != nil
	switch {
	case words[0] == "run", words[0] == "await", client && words[1] == "wait":
		return []string{run}
	case client, words[0] == "client":
		return []string{line + " &", run}
	}
	return nil
}

// disable turns a rule off. The comparison with the paper would fail before any invariant that
// names the consequence, so it is turned off too.
func (p *scenario) disable(c *command) error {
	p.w.plan.Checks = slices.DeleteFunc(Checks(), func(name string) bool {
		return name == "REFINE" || !selects(p.checks, name)
	})
	return switches.Disable(c.values["WORD"])
}

// letter returns the name of a server, or "" for none.
func letter(id zab.ServerID) string { return strings.TrimSpace(name(int(id))) }
