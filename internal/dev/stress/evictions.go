//go:build linux

package main

import (
	"regexp"
	"strconv"
	"strings"
)

// eviction is a reason for which the server disconnects a client to get memory back.
type eviction struct {
	name    string
	why     string // part of the reason in the server's log
	provoke func(*scene) error
}

// evictions lists them all, which a test checks against the server's source.
var evictions = []eviction{
	{"events", "does not keep up with its watch events", (*scene).floodWatchers},
	{"stalled", "has stopped reading or sending", (*scene).stallTransfers},
	{"read ahead", "sent requests without reading its responses", (*scene).crowdOutReadAhead},
	{"old view", "is reading a long list so slowly", (*scene).outdateLists},
	{"for the tree", "the tree needs the memory", (*scene).growIntoWatches},
	{"for others", "holds the most watches", (*scene).resumeBesideWatches},
	{"slow listing", "reads wchc, wchp or dump slowly", nil}, // takes so long that it runs beside the scenes
}

// summary matches the line that counts the evictions that the server has not logged one by one.
var summary = regexp.MustCompile(`more clients sent away.* connections=(\d+)`)

// count returns how often the log shows this eviction. The server may have stopped before it logged
// some.
func (e *eviction) count(log string) (n int) {
	for line := range strings.Lines(log) {
		if !strings.Contains(line, e.why) {
			continue
		}
		if match := summary.FindStringSubmatch(line); match != nil {
			more, _ := strconv.Atoi(match[1]) // it consists of digits
			n += more
		} else {
			n++
		}
	}
	return n
}

// label names the eviction in a tally.
func (e *eviction) label() string { return "evictions (" + e.name + ")" }
