package draw

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"quoll/jepsen/mutants"
)

// Mutant is a randomly generated mutant.
type Mutant struct {
	mutants.Mutant
	Line   int // where the change begins
	change *change
}

// Draw returns the mutant for a seed, from the given packages or from all. Each possible change is
// ranked by a hash of the seed and its own text, and the lowest wins. So a seed keeps its mutant
// while other code changes, and a new check can be tried on it.
func (s *Sources) Draw(seed uint64, packages ...string) (Mutant, error) {
	type candidate struct {
		*change
		place, text uint64 // the lots
	}
	lot := func(hash uint64) uint64 { return rand.NewPCG(seed, hash).Uint64() }
	k := &kinds[seed%uint64(len(kinds))]
	var all []candidate
	named := false
	for _, p := range s.packages {
		if !below(p.name, packages) {
			continue
		}
		named = true
		for _, c := range s.all(p, k) {
			all = append(all, candidate{c, lot(c.place), lot(hashOf(c.text))})
		}
	}
	if !named {
		return Mutant{}, fmt.Errorf("no package of the server is named %s", strings.Join(packages, " or "))
	}
	slices.SortFunc(all, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.place, b.place), cmp.Compare(a.text, b.text)) })
	for _, c := range all {
		if m, ok := s.mutant(c.change); ok {
			m.ID = fmt.Sprintf("R%d", seed)
			m.Title = c.title(k)
			return m, nil
		}
	}
	return Mutant{}, fmt.Errorf("seed %d: no change of the kind %q is possible in %s", seed, k.name, strings.Join(packages, " "))
}

func hashOf(parts ...any) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, parts...)
	return h.Sum64()
}

// mutant makes c a mutant, if it compiles.
func (s *Sources) mutant(c *change) (Mutant, bool) {
	text := c.file.text
	if text[c.start:c.end] == c.text || s.Check(map[string]string{c.file.name: c.between(0, len(text))}) != nil {
		return Mutant{}, false
	}
	before, after := mutants.WithoutComments(text), mutants.WithoutComments(c.between(0, len(text)))
	return Mutant{
		Tests: "./" + path.Dir(c.file.name),
		Edits: []mutants.Edit{{File: c.file.name, Old: before, New: after}},
		Line:  1 + strings.Count(text[:c.start], "\n"), change: c,
	}, true
}

// between returns a part of the file, with the change in it.
func (c *change) between(from, to int) string {
	return c.file.text[from:c.start] + c.text + c.file.text[c.end:to]
}

// lines returns where the lines of the change begin and end.
func (c *change) lines() (from, to int) {
	return lineStart(c.file.text, c.start), lineEnd(c.file.text, c.end)
}

func lineStart(text string, at int) int { return strings.LastIndexByte(text[:at], '\n') + 1 }

func lineEnd(text string, at int) int {
	if n := strings.IndexByte(text[at:], '\n'); n >= 0 {
		return at + n
	}
	return len(text)
}

// title shows the lines of a change before and after it, each on one line.
func (c *change) title(k *kind) string {
	from, to := c.lines()
	short := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	title := fmt.Sprintf("%s in %s of %s: `%s` becomes `%s`", k.name, c.function.Name, c.file.name, short(c.file.text[from:to]), short(c.between(from, to)))
	if c.repeats > 0 {
		title += fmt.Sprintf(" (place %d)", c.repeats+1)
	}
	return title
}
