// Package fourletter parses replies to the four-letter words srvr and mntr, whether they come from
// Quoll, Apache ZooKeeper or anything else that listens on the port. It is the only parser for
// them: the admin page, the commands and the test harness all use it.
//
// Parsing never fails. A missing or malformed number is 0, and no number is NaN or infinite.
package fourletter

import (
	"iter"
	"strconv"
	"strings"
)

// Srvr is a parsed reply to srvr.
type Srvr struct {
	Mode    string // such as leader; empty if the server is not serving or is not a ZooKeeper server
	Version string // without the build time
	Zxid    uint64

	Average, Longest float64 // request latency in ms

	Received, Sent int64 // since startup
	Connections    int64 // including the connection that asked
	Outstanding    int64
	Znodes         int64

	Built string // the rest of the version line, such as "built on 2026-01-10 10:00 UTC"

	// PendingChange is what a membership change through zoo.cfg is waiting for. Only a Quoll leader
	// reports it.
	PendingChange string
}

// ReadSrvr parses a reply to srvr.
func ReadSrvr(response string) (s Srvr) {
	counts := map[string]*int64{
		"Received": &s.Received, "Sent": &s.Sent, "Connections": &s.Connections, "Outstanding": &s.Outstanding, "Node count": &s.Znodes,
	}

	for line := range strings.Lines(response) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		switch name {
		case "Zookeeper version":
			s.Version, s.Built, _ = strings.Cut(value, ",")
			s.Built = strings.TrimSpace(s.Built)
		case "Latency min/avg/max":
			if parts := strings.Split(value, "/"); len(parts) == 3 {
				average, _ := number(parts[1])
				longest, _ := number(parts[2])
				s.Average, s.Longest = max(0, average), max(0, longest)
			}
		case "Zxid":
			s.Zxid, _ = strconv.ParseUint(strings.TrimPrefix(value, "0x"), 16, 64)
		case "Pending membership change":
			s.PendingChange = value
		case "Mode":
			s.Mode = value
		default:
			if n := counts[name]; n != nil {
				count, _ := strconv.ParseInt(value, 10, 64)
				*n = max(0, count)
			}
		}
	}
	return s
}

// IsQuoll reports whether a version in a response to srvr is Quoll's. Other servers lack the word
// diag, and ZooKeeper logs it as an oversized request.
func IsQuoll(version string) bool { return strings.Contains(version, "-quoll") }

// Protected stands for a path that the caller may not learn, in listings and in labels. No znode has
// such a path.
const Protected = "(protected)"

// Idle reports whether a reply says that the server is not serving clients.
func Idle(response string) bool { return strings.Contains(response, "not currently serving requests") }

// DiskBehind is the second line of that reply from a Quoll server that turns clients away because
// of a slow disk.
const DiskBehind = "The log's disk is behind the quorum's"

// LeaseRefuses is the second line from one that has a leader, but turns clients away because its
// lease is not renewed in time.
const LeaseRefuses = "The lease is not renewed in time: check the network, and that tickTime exceeds the longest round trip"

// LoopStuck is the second line from one whose event loop has stopped making progress.
const LoopStuck = "The event loop is stuck: read the server's log before you restart it"

// Refused reports whether a reply says that the word is not in the server's whitelist.
func Refused(response string) bool {
	return strings.HasSuffix(strings.TrimSpace(response), " is not executed because it is not in the whitelist.")
}

// Numbers maps the names in a reply to mntr, without the zk_ prefix, to their values.
type Numbers map[string]float64

// ReadMntr parses a reply to mntr. It omits values that are not numbers.
func ReadMntr(response string) Numbers {
	all := Numbers{}
	for line := range strings.Lines(response) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if n, ok := number(value); ok {
			all[unescapeName(strings.TrimPrefix(name, "zk_"))] = n
		}
	}
	return all
}

// Labelled yields the labels and values of a labeled metric. In mntr the label precedes the name.
func (n Numbers) Labelled(name string) iter.Seq2[string, float64] {
	return func(yield func(string, float64) bool) {
		for whole, value := range n {
			if label, ok := strings.CutSuffix(whole, "_"+name); ok && !yield(Label(label), value) {
				return
			}
		}
	}
}

// Label unescapes a label. Quoll escapes characters that would end a line or a word.
func Label(label string) string {
	if text, err := strconv.Unquote(`"` + label + `"`); err == nil {
		return text
	}
	return label
}

// number parses a number. It rejects values beyond any counter's range, so that sums stay finite.
func number(text string) (n float64, ok bool) {
	const limit = 1 << 63
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n >= -limit && n <= limit) { // also rejects NaN
		return 0, false
	}
	return n, true
}
