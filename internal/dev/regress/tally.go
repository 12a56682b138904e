//go:build linux

package main

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// observation is a line of a fleet member's output; fleet/main.go lists them.
type observation struct {
	at      time.Time
	word    string
	subject string // a session or a lock
	number  int64
	line    string
}

func parseObservation(line string) observation {
	f := append(strings.Fields(line), "", "", "", "")
	ms, _ := strconv.ParseInt(f[0], 10, 64)
	number, _ := strconv.ParseInt(f[3], 10, 64)
	return observation{time.UnixMilli(ms), f[1], f[2], number, line}
}

// tick is an acknowledged write of /clock.
type tick struct {
	at      time.Time
	version int64
}

var counted = map[string]string{
	"expired": sessionsExpired, "lost": locksLost, "failed": requestsFailed, "refused": clientsRefused,
	"differs": wrongCaches,
}

// The sessions whose gaps are measured. One that never succeeds has a gap of the whole run.
var writers = map[string][]string{
	"wrote": {"go0", "go1", "java0", "java1", "kazoo0", "kazoo1"},
	"large": {"go2", "java2", "kazoo2"},
}

// tally adds what the fleet has observed to the result.
func (r *result) tally(all []observation, clock []tick) {
	slices.SortStableFunc(all, func(a, b observation) int { return a.at.Compare(b.at) })
	raise := func(name string, d time.Duration) { r.Figures[name] = max(r.Figures[name], d.Seconds()) }
	gaps := map[string]string{"wrote": writeGap, "large": largeGap}
	succeeded, holders := map[string]time.Time{}, map[string]observation{}
	gap := func(word, session string, until time.Time) {
		raise(gaps[word], until.Sub(cmp.Or(succeeded[session], r.Ready)))
		succeeded[session] = until
	}
	for _, o := range all {
		switch {
		case counted[o.word] != "":
			r.count(counted[o.word], o.line)
		case o.word == "held":
			if latest := holders[o.subject]; o.number > latest.number {
				holders[o.subject] = o
			} else if o.number < latest.number && o.at.After(latest.at) {
				r.count(twoHolders, o.line)
			}
		case o.at.After(r.Stopped):
		case gaps[o.word] != "":
			gap(o.word, o.subject, o.at)
		case o.word == "read":
			if i := slices.IndexFunc(clock, func(t tick) bool { return t.version > o.number }); i >= 0 {
				raise(staleness, o.at.Sub(clock[i].at))
			}
		}
	}
	for word, sessions := range writers {
		for _, session := range sessions {
			gap(word, session, r.Stopped)
		}
	}
}

// checkWrites counts the acknowledged writes that are not among the children of /acks.
func (r *result) checkWrites(all []observation, children []string) {
	slices.Sort(children)
	for _, o := range all {
		_, found := slices.BinarySearch(children, o.subject+"-"+strconv.FormatInt(o.number, 10))
		if o.word == "wrote" && !found {
			r.count(writesLost, o.line)
		}
	}
}

// count adds one to an outcome, and keeps the first example.
func (r *result) count(outcome, example string) {
	if r.Figures[outcome] == 0 {
		r.Notes = append(r.Notes, outcome+": "+example)
	}
	r.Figures[outcome]++
}
