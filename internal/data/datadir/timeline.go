package datadir

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quoll/zab"
)

// clockSkew is how far the times of txns may go back before a clock counts as wrong. Successive
// leaders never agree exactly.
const clockSkew = time.Second

// timeline checks whether the times in a log determine which txns precede a given time.
type timeline struct {
	sought    time.Time
	stretches []stretch
}

// stretch is a sequence of txns on one side of the time sought, without a clock step between them.
type stretch struct {
	first, last      zab.Zxid
	earliest, latest time.Time
	after            bool // the time sought
}

// add records the next txn of the log.
func (t *timeline) add(z zab.Zxid, at time.Time) {
	after := at.After(t.sought)
	if n := len(t.stretches); n > 0 {
		if s := &t.stretches[n-1]; s.after == after && s.latest.Sub(at) <= clockSkew {
			s.last = z
			if at.After(s.latest) {
				s.latest = at
			}
			return
		}
	}
	t.stretches = append(t.stretches, stretch{first: z, last: z, earliest: at, latest: at, after: after})
}

// reachesBack reports whether any txn has the time sought or an earlier one.
func (t *timeline) reachesBack() bool {
	return slices.ContainsFunc(t.stretches, func(s stretch) bool { return !s.after })
}

// check returns an error unless the txns up to the time sought are a prefix of the log, and no other
// txn contradicts the times of the two at that boundary. A log cannot tell whether a clock was ahead
// before a step or behind after it, so either of those two might belong on the other side.
func (t *timeline) check() error {
	cut := slices.IndexFunc(t.stretches, func(s stretch) bool { return s.after })
	if cut < 0 {
		cut = len(t.stretches)
	}
	for i, s := range t.stretches {
		switch {
		case i < cut && s.latest.Sub(t.stretches[cut-1].latest) > clockSkew,
			i > cut && (!s.after || t.stretches[cut].earliest.Sub(s.earliest) > clockSkew):
			return t.ambiguity(min(i, cut), max(i, cut))
		}
	}
	return nil
}

// ambiguity lists the stretches from one index to another, and their neighbours.
func (t *timeline) ambiguity(from, to int) error {
	const most = 12
	var lines []string
	for _, s := range t.stretches[max(from-1, 0):min(to+2, len(t.stretches))] {
		lines = append(lines, fmt.Sprintf("zxids %v to %v: %s to %s", s.first, s.last, timeText(s.earliest), timeText(s.latest)))
	}
	if len(lines) > most {
		lines = slices.Replace(lines, most/2, len(lines)-most/2, "...")
	}
	return fmt.Errorf("the times in the log are out of order around %s, because a leader's clock was wrong; "+
		"choose a zxid instead, such as the last of one of these ranges:\n  %s", timeText(t.sought), strings.Join(lines, "\n  "))
}
