package campaign

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A gap between successful writes counts as a failover if it exceeds both limits. The second keeps
// a slow store or a low rate from making every write a failover.
const (
	failoverGap    = 500 * time.Millisecond
	failoverFactor = 3 // times the mean gap
)

// maxFailoverKeys limits the keys to those that clients can read during a short term.
const maxFailoverKeys = 8

// failoverKeys tracks the keys that received the first write after each failover. Replicas tend to
// diverge there, because a deposed leader has other entries at those positions of its log. That
// may show only while it leads again, so every server is asked for the keys after each failover.
type failoverKeys struct {
	writes    int           // that have succeeded
	lastWrite time.Duration // since the start of the run
	keys      []string      // oldest first
	read      map[serverKey]bool
}

type serverKey struct {
	server int
	key    string
}

// recordWrite records a successful write, and reports whether it is the first after a failover.
// The workload must then stop writing to the key.
func (f *failoverKeys) recordWrite(key string, now time.Duration) bool {
	failover := f.writes > 0 && now-f.lastWrite > max(failoverGap, failoverFactor*f.lastWrite/time.Duration(f.writes))
	f.writes++
	f.lastWrite = now
	if failover {
		f.keys = append(f.keys[max(0, len(f.keys)+1-maxFailoverKeys):], key)
		f.read = map[serverKey]bool{}
	}
	return failover
}

// recordRead records a successful read.
func (f *failoverKeys) recordRead(server int, key string) {
	if slices.Contains(f.keys, key) {
		f.read[serverKey{server, key}] = true
	}
}

// unread returns a key that has not been read from the server since the last failover, or "".
func (f *failoverKeys) unread(server int, rnd *rand.Rand) string {
	for _, i := range rnd.Perm(len(f.keys)) {
		if !f.read[serverKey{server, f.keys[i]}] {
			return f.keys[i]
		}
	}
	return ""
}
