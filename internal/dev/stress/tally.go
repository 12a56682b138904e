//go:build linux

package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// tally counts what has happened, by name. It is safe for concurrent use.
type tally struct {
	mu     sync.Mutex
	counts map[string]int
}

// What the clients and the nemesis count.
const (
	bytesChecked = "bytes checked"
	tlsMessages  = "messages on TLS"
	eventsRead   = "events"
	stalls       = "stalls"
	halfDuplex   = "sends without reading"
	halfCloses   = "half-closes"
	resets       = "resets"
	goodbyes     = "goodbyes"
	pauses       = "pauses"
	drains       = "drains"
	kills        = "kills"
)

// requiredOfStandalone is what every standalone round must do, besides the evictions. Otherwise it
// has not tested enough.
var requiredOfStandalone = []string{
	bytesChecked, tlsMessages, eventsRead, stalls, halfDuplex, halfCloses, resets, pauses, drains,
}

func (t *tally) add(name string, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[string]int{}
	}
	t.counts[name] += n
}

func (t *tally) snapshot() map[string]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.counts)
}

// missing returns those of the names that have not been counted.
func (t *tally) missing(names []string) []string {
	counts := t.snapshot()
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return counts[name] > 0 })
}

func (t *tally) merge(other *tally) {
	for name, n := range other.snapshot() {
		t.add(name, n)
	}
}

func (t *tally) String() string {
	counts := t.snapshot()
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[name], " ", name))
	}
	return strings.Join(parts, ", ")
}
