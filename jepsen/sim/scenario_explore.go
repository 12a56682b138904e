package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"quoll/jepsen/shrink"
	"quoll/zab/zabtest"
)

// exploreSteps is the number of random statements that Explore adds.
const exploreSteps = 40

// Explore plays a scenario, then continues it with random partitions, crashes and writes that the
// seed determines, and converges. It returns the whole run as a script, and the error that Play
// gives for that script.
func Explore(text string, seed uint64) (extended string, err error) {
	sc, err := readOnce(text)
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(sc.lines, func(line string) bool { return uncommented(line) == "converge" }); i >= 0 {
		sc.lines = sc.lines[:i]
	}
	p := newScenario(nil)
	outcomes, err := sc.play(p, 0)
	lines := sc.lines[:len(outcomes)]
	if err == nil && (p.w == nil || p.planned) {
		err = errors.New("random faults need a scenario with an ensemble statement")
	}
	r := rand.New(rand.NewPCG(seed, 9))
	for step := 0; step <= exploreSteps && err == nil; step++ {
		line := "converge"
		if step < exploreSteps {
			line = p.randomStatement(r, step)
		}
		lines = append(lines, line)
		_, err = (&script{lines: []string{line}, numbers: []int{len(lines)}}).play(p, 0)
	}
	return strings.Join(lines, "\n") + "\n", err
}

// randomStatement returns a statement that is valid in the current state.
func (p *scenario) randomStatement(r *rand.Rand, step int) string {
	members := p.w.members().Members()
	s := p.w.server(members[r.IntN(len(members))].ID)
	if l := p.w.leader(); l != nil && r.IntN(2) == 0 {
		s = l
	}
	name := zabtest.Name(s.id)
	writer := "writer" + name
	switch choice := r.IntN(12); {
	case !s.up:
		return "start " + name
	case choice < 5 && p.clients[writer] == nil && s.peer.Serving():
		return fmt.Sprintf("client %s at %s", writer, name)
	case choice < 5 && p.clients[writer] != nil && p.clients[writer].c.joined:
		return fmt.Sprintf("%s create /x%d", writer, step)
	case choice == 5:
		return "crash " + name + []string{"", " power"}[r.IntN(2)]
	case choice == 6 || choice == 7:
		return "heal"
	case choice == 8 || choice == 9:
		side := []string{name}
		for _, i := range r.Perm(len(members))[:r.IntN(len(members)/2+1)] {
			side = append(side, zabtest.Name(members[i].ID))
		}
		slices.Sort(side)
		return "partition " + strings.Join(slices.Compact(side), " ")
	}
	return "run " + []string{"10ms", "200ms", "1s", "1s"}[r.IntN(4)]
}

// ShrinkScenario removes lines from a failing scenario for as long as it fails in the same way and
// the budget lasts. A scenario that violates no check is returned unchanged.
func ShrinkScenario(text string, budget time.Duration) string {
	violation := func(text string) (v *Violation) {
		_, err := Play(text, nil)
		errors.As(err, &v)
		return v
	}
	want, end := violation(text), time.Now().Add(budget)
	sc, err := readScript(text)
	if want == nil || err != nil {
		return text
	}
	search := shrink.Search[[]string]{
		Best: sc.lines, Clone: slices.Clone[[]string], Found: func([]string) {},
		Over: func() bool { return !time.Now().Before(end) },
		Fails: func(lines []string) bool {
			v := violation(strings.Join(lines, "\n"))
			return v != nil && v.Check == want.Check && v.LostWrite == want.LostWrite && v.inModel() == want.inModel()
		},
	}
	search.Fewer(func(lines *[]string) int { return len(*lines) }, func(lines *[]string, from, to int) { *lines = slices.Delete(*lines, from, to) })
	return strings.Join(search.Best, "\n") + "\n"
}
