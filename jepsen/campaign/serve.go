package campaign

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"quoll/jepsen/check"
	"quoll/jepsen/history"
	"quoll/jepsen/nemesis"
	"quoll/jepsen/nemesis/crashes"
)

// serveName is the check that servers stay available: none exits by itself, and all serve requests
// again once the faults are healed. It concerns the servers only; the history is checked whatever
// its result.
const serveName = "SERVE"

// recovered handles the result of the nemesis. It fails when faults could not be undone, which says nothing about
// the servers.
func (b *execution) recovered(err error) error {
	var gone *nemesis.NotServingError
	var unmatched *crashes.NoMatchError
	switch {
	case err == nil:
	case errors.As(err, &unmatched) && b.violated: // what the counting has found matters more
	case errors.As(err, &unmatched):
		return fmt.Errorf("campaign: %w", err)
	case errors.As(err, &gone):
		b.lost = append(b.lost, err)
	default:
		return fmt.Errorf("campaign: cannot heal the faults: %w", err)
	}
	return nil
}

// serveViolations returns the violations of SERVE.
func (b *execution) serveViolations() (all []check.Violation) {
	h := b.res.Outcome.History
	for i := range b.size() {
		ended := b.cluster.Ended(i)
		if ended == nil || b.fullDisk(i) {
			continue
		}
		at := history.Moment{At: b.cluster.WhenEnded(i).Sub(b.res.Outcome.Began).Microseconds(), Seq: h.End.Seq}
		all = append(all, check.Violation{Check: serveName, Text: strings.TrimPrefix(ended.Error(), "cluster: "), At: at})
	}
	exits := len(all)
	for _, err := range b.lost {
		text := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "nemesis: "), "driver: ")
		for _, v := range all { // what was said above needs no repetition
			text = strings.ReplaceAll(text, "cluster: "+v.Text, v.Text[:strings.Index(v.Text+":", ":")])
		}
		all = append(all, check.Violation{Check: serveName, Text: text, At: h.End})
	}
	for i := range all {
		all[i].Text = b.withNodeNames(all[i].Text)
		if i < exits {
			all[i].Text = fmt.Sprintf("at %.3f s, %s", float64(all[i].At.At)/1e6, all[i].Text)
		}
	}
	return all
}

// logTail returns the end of a server's log as the last part of a message.
func (b *execution) logTail(server int) string {
	if b.cluster == nil {
		return ""
	}
	return "; its log ends:\n" + b.cluster.Log(server)
}

// size is the number of servers that were started here.
func (b *execution) size() int {
	if b.cluster == nil {
		return 0
	}
	return b.cluster.Size()
}

// diskGrace is how long after a disk-full fault has ended a server's exit is still attributed to
// it.
const diskGrace = 5 * time.Second

// fullDisk reports whether a server exited because its disk was full. That is an acceptable
// reaction; whether the server recovered is checked separately.
func (b *execution) fullDisk(server int) bool {
	when := b.cluster.WhenEnded(server)
	for _, f := range b.res.Faults {
		if f.Kind == "disk-full" && !f.Failed && len(f.Servers) == 1 && f.Servers[0] == server+1 &&
			when.After(f.From) && when.Before(f.To.Add(diskGrace)) {
			return true
		}
	}
	return false
}

// excused describes the servers that exited for an acceptable reason.
func (b *execution) excused() (all []string) {
	for i := range b.size() {
		if b.cluster.Ended(i) != nil && b.fullDisk(i) {
			all = append(all, fmt.Sprintf("server %d exited while its disk was full", i+1))
		}
	}
	return all
}
