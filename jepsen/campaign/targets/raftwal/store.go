package main

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"strings"

	"github.com/hashicorp/raft"
)

// store is the state machine. The library writes and syncs its snapshots.
type store map[string]string

// requestWords is the length of each kind of request.
var requestWords = map[string]int{"read": 2, "write": 3, "cas": 4}

// Apply performs a request and returns the response.
func (s store) Apply(entry *raft.Log) any {
	words := strings.Fields(string(entry.Data))
	if len(words) == 0 || len(words) != requestWords[words[0]] {
		return "12 malformed request"
	}
	kind, key := words[0], words[1]
	value, found := s[key]
	switch {
	case kind == "write":
		s[key] = words[2]
	case !found:
		return "20 no such key"
	case kind == "read":
		return "ok " + value
	case value != words[2]:
		return "22 another value"
	default:
		s[key] = words[3]
	}
	return "ok"
}

// Snapshot copies the state.
func (s store) Snapshot() (raft.FSMSnapshot, error) { return snapshot(maps.Clone(s)), nil }

// Restore replaces the state with a snapshot's.
func (s store) Restore(from io.ReadCloser) error {
	clear(s)
	return json.NewDecoder(from).Decode(&s)
}

type snapshot map[string]string

// Persist writes the snapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release does nothing.
func (snapshot) Release() {}
