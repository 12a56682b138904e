package linear

import (
	"fmt"
	"slices"
	"strings"
)

// Lengths in characters.
const (
	longValue = 80 // a shorter one is shown whole
	keptEnd   = 24 // at either end of a long value
	keptNear  = 16 // on either side of a mark
	leastGap  = 16 // fewer are not worth leaving out
)

// shortener shortens the long values of a proof. It holds their marks: the offsets of the characters
// that must stay in view. Each gap states its length, so different values never look equal.
type shortener map[string][]int

// newShortener marks where values differ from the most similar others, and where parts occur in them.
func newShortener(values, parts []string) shortener {
	values = slices.DeleteFunc(slices.Clone(values), func(v string) bool { return len(v) <= longValue })
	slices.Sort(values)
	values = slices.Compact(values)
	s := shortener{}
	for i, value := range values {
		if i > 0 {
			s.markDifference(values[i-1], value)
		}
		for _, part := range parts {
			if before, _, found := strings.Cut(value, part); found {
				s[value] = append(s[value], len([]rune(before)))
			}
		}
	}
	return s
}

// markDifference marks where two values begin and cease to differ.
func (s shortener) markDifference(a, b string) {
	x, y := []rune(a), []rune(b)
	shorter := min(len(x), len(y))
	head, tail := 0, 0
	for head < shorter && x[head] == y[head] {
		head++
	}
	for head+tail < shorter && x[len(x)-1-tail] == y[len(y)-1-tail] {
		tail++
	}
	s[a] = append(s[a], head, len(x)-tail)
	s[b] = append(s[b], head, len(y)-tail)
}

// shorten keeps both ends of a long value, and the surroundings of its marks.
func (s shortener) shorten(value string) string {
	text := []rune(value)
	if len(text) <= longValue {
		return value
	}
	var b strings.Builder
	done := 0
	keep := func(from, to int) {
		if from-done >= leastGap {
			fmt.Fprintf(&b, "…(%d more)…", from-done)
			done = from
		}
		to = max(done, min(to, len(text)))
		b.WriteString(string(text[done:to]))
		done = to
	}
	keep(0, keptEnd)
	for _, mark := range slices.Sorted(slices.Values(s[value])) {
		keep(min(mark-keptNear, len(text)-keptEnd), mark+keptNear)
	}
	keep(len(text)-keptEnd, len(text))
	return b.String()
}

// abbreviate shortens a value that is not compared with another.
func abbreviate(value string) string { return shortener(nil).shorten(value) }

func unshortened(value string) string { return value }
