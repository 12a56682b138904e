// Package fourletter reads what servers answer to the four-letter words srvr and mntr: ours, Apache ZooKeeper's, and whatever else
// may listen at a port. The page of the admin server and the commands status, member, top and doctor use it.
//
// What must hold: any text is an answer. What is missing or no number is 0, and no number is NaN or infinite.
package fourletter

import (
	"iter"
	"strconv"
	"strings"
)

// Srvr is an answer to srvr.
type Srvr struct {
	Mode    string // such as leader; empty: the server serves no clients, or is none
	Version string // without the time of its build
	Zxid    uint64

	Average, Longest float64 // time of a request, in ms

	Received, Sent int64 // since the start
	Connections    int64 // with that of the question
	Outstanding    int64
	Znodes         int64

	Built string // the rest of the version line, such as "built on 2026-01-10 10:00 UTC"
}

// ReadSrvr reads an answer to srvr.
func ReadSrvr(answer string) (s Srvr) {
	counts := map[string]*int64{
		"Received": &s.Received, "Sent": &s.Sent, "Connections": &s.Connections, "Outstanding": &s.Outstanding, "Node count": &s.Znodes,
	}
	for line := range strings.Lines(answer) {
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

// Idle reports whether a server answers that it does not serve clients.
func Idle(answer string) bool { return strings.Contains(answer, "not currently serving requests") }

// Refused reports whether a reply says that the word is not in the server's whitelist.
func Refused(answer string) bool {
	return strings.HasSuffix(strings.TrimSpace(answer), " is not executed because it is not in the whitelist.")
}

// Numbers are those of mntr by their names, without the prefix zk_.
type Numbers map[string]float64

// ReadMntr reads an answer to mntr. What is no number is left out.
func ReadMntr(answer string) Numbers {
	all := Numbers{}
	for line := range strings.Lines(answer) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if n, ok := number(value); ok {
			all[strings.TrimPrefix(name, "zk_")] = n
		}
	}
	return all
}

// Labelled yields what mntr tells about several things under one name: their labels stand in front of it.
func (n Numbers) Labelled(name string) iter.Seq2[string, float64] {
	return func(yield func(string, float64) bool) {
		for whole, value := range n {
			if label, ok := strings.CutSuffix(whole, "_"+name); ok && !yield(Label(label), value) {
				return
			}
		}
	}
}

// Label returns what a label stands for. Ours escape what would end a line or a word.
func Label(label string) string {
	if text, err := strconv.Unquote(`"` + label + `"`); err == nil {
		return text
	}
	return label
}

// number reads a number. One that no server can have counted is none, so sums of them stay finite.
func number(text string) (n float64, ok bool) {
	const most = 1 << 63
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n >= -most && n <= most) { // NaN is neither
		return 0, false
	}
	return n, true
}
