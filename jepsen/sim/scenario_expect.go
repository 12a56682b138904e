package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quoll/internal/study/film"
	"quoll/internal/study/switches"
	"quoll/transport/wire"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// Assertions. An expect statement is a claim about the facts of the lab's film, so a scenario that
// has one is played in front of a camera.

// ErrUnexpected marks a claim that does not hold.
var ErrUnexpected = errors.New("the expectation does not hold")

// has reports whether a statement of the script starts with one of some phrases.
func (sc *script) has(phrases ...string) bool {
	return slices.ContainsFunc(sc.lines, func(line string) bool {
		words := []string{strings.Join(strings.Fields(uncommented(line)), " ")}
		return slices.ContainsFunc(phrases, func(phrase string) bool { return film.Holds(phrase, words) })
	})
}

// expectsViolation reports whether the script is meant to end in a violation, which is then not a
// failure.
func (sc *script) expectsViolation() bool { return sc.has("expect violated", "expect "+film.LostWrite) }

// prepare gives the scenario a camera if the script needs one.
func (p *scenario) prepare(sc *script) {
	if p.w == nil && sc.has("expect", "disable") {
		switches.Reset()
		p.expectsViolation = sc.expectsViolation()
		newCamera(p, false)
	}
}

// perform executes a line. After an expected violation has ended the run, only claims are evaluated.
func (p *scenario) perform(line string) error {
	c, words := p.camera, strings.Fields(uncommented(line))
	if c == nil || len(words) == 0 {
		return p.do(line)
	}
	if c.w != nil && c.w.violation != nil && words[0] != "expect" {
		p.output = []string{"skipped: the run has ended"}
		return nil
	}
	before := c.first
	err := c.play(strings.Join(words, " "))
	switch {
	case err != nil || c.first == before:
		return err
	case !p.expectsViolation && len(c.Disabled) == 0:
		return c.first
	}
	p.printf("violated %s: %s", c.first.Check, c.first.Explanation)
	return nil
}

// conclude ends a run that has a rule turned off. As in the lab, it has continued after a
// violation, and the clients' observations are checked last.
func (p *scenario) conclude() error {
	c := p.camera
	if c == nil || len(c.Disabled) == 0 || p.expectsViolation {
		return nil
	}
	if lost := c.Frames[len(c.Frames)-1].LostWrite; lost != "" {
		p.printf("%s", lost)
	}
	var all []error
	for _, v := range slices.Concat(c.Violations, c.clientViolations()) {
		all = append(all, &Violation{Check: v.Check, Text: v.Text, At: c.Frames[v.Frame].At})
	}
	return errors.Join(all...)
}

// expect evaluates a claim about the present state and about all that has happened.
func (p *scenario) expect(words []string) error {
	c := p.camera
	if c == nil || c.w == nil {
		return errors.New("expect must follow the ensemble statement, and cannot come from a parameter")
	}
	claim := strings.Join(words, " ")
	now, last := c.Film, len(c.Frames)-1
	now.Violations = slices.Concat(now.Violations, c.clientViolations())
	if lost := now.Frames[last].LostWrite; lost != "" && strings.TrimPrefix(claim, "not ") == film.LostWrite {
		p.printf("%s", lost)
	}
	return CheckClaim(&now, claim, 0, last)
}

// CheckClaim evaluates the claim of an expect statement or of a lesson's check, on the state in
// frame to and on what has happened since frame from. The error wraps ErrUnexpected if the claim is
// false. Any other error means that it is mistyped.
func CheckClaim(f *film.Film, claim string, from, to int) error {
	claim, negated := strings.CutPrefix(claim, "not ")
	switch check, isCheck := strings.CutPrefix(claim, "violated "); {
	case isCheck && !checkNames[check]:
		return fmt.Errorf("there is no check %q; docs/study/RULES.md lists them", check)
	case isCheck && slices.Contains(f.Unchecked, check):
		return fmt.Errorf("the check %s is turned off, so it cannot be violated", check)
	case f.Misspelled(claim):
		return errors.New("a claim starts with a server or client and a word such as is, has, shows or got, " +
			"or it is `violated CHECK` or `lost write`; docs/study/SCENARIOS.md lists the words that can follow")
	}
	facts := f.Facts(from, to)
	holds := film.Holds(claim, slices.Concat(facts, f.Implied(to)))
	if fact := nearMiss(claim, facts); !holds && fact != "" {
		return fmt.Errorf("the claim differs only in case or punctuation from the fact %q", fact)
	}
	if holds != negated {
		return nil
	}
	subject, _, _ := strings.Cut(claim, " ")
	facts = slices.DeleteFunc(facts, func(fact string) bool { return !film.Holds(subject, []string{fact}) })
	if verb := strings.Join(strings.Fields(claim + " .")[:2], " "); film.Holds(verb, facts) {
		facts = slices.DeleteFunc(facts, func(fact string) bool { return !film.Holds(verb, []string{fact}) })
	}
	if len(facts) == 0 {
		return ErrUnexpected
	}
	return fmt.Errorf("%w; the closest facts are: %s", ErrUnexpected, strings.Join(facts[max(0, len(facts)-8):], "; "))
}

// nearMiss returns a message or a response that a claim matches apart from colons and the case of
// words other than names, paths and data, or "".
func nearMiss(claim string, facts []string) string {
	fold := func(text string) string {
		words := strings.Fields(text)
		for i, word := range words {
			words[i] = strings.TrimSuffix(word, ":")
			if i > 0 && !strings.ContainsAny(word, `/"`) {
				words[i] = strings.ToLower(words[i])
			}
		}
		return strings.Join(words, " ")
	}
	if words := strings.Fields(claim); len(words) < 3 || (words[1] != "sent" && words[1] != "got") {
		return ""
	}
	claim = fold(claim)
	for _, fact := range facts {
		if film.Holds(claim, []string{fold(fact)}) {
			return fact
		}
	}
	return ""
}

// lostWrite describes a write that a client saw succeed and that the leader of a later epoch lacks,
// or returns "".
func (c *camera) lostWrite() string {
	if v := c.w.violation; v != nil && v.LostWrite {
		return v.Explanation
	}
	for _, s := range c.servers {
		if !s.up || !s.peer.Leads() || s.peer.Zab().Phase() != zab.Broadcast {
			continue
		}
		history, epoch := s.history(), s.peer.Zab().Epoch()
		for i := range c.w.record.Ops {
			o := &c.w.record.Ops[i]
			z := zab.Zxid(o.Zxid)
			if !o.Known() || !o.Op.IsWrite() || o.Result.Code != wire.OK || z.Epoch() >= epoch || z <= history.base {
				continue
			}
			if n := history.upTo(z); n == 0 || history.txns[n-1].Zxid != z {
				return fmt.Sprintf("Lost write: %s was told that %s succeeded as %s, but %s leads epoch %d without it.",
					c.w.clients[o.Client].name(), describeOp(&o.Op), zabtest.Z(z), letter(s.id), epoch)
			}
		}
	}
	return ""
}
