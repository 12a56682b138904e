package top

import (
	"strconv"
	"strings"

	"quoll/transport/fourletter"
)

// Reading is one sample of one server. Its counters run from the server's startup or from their
// last reset.
type Reading struct {
	Server string  // HOST:PORT as the user typed it
	At     float64 // seconds, by any clock
	Mode   string  // empty if the server is not serving

	Received, Sent, Waiting, Clients float64

	Connections map[string]Connection // by client address; nil if cons was refused
	Numbers     map[string]float64    // from mntr, without the zk_ prefix; nil if it was refused
	Watches     map[string]float64    // by session; nil if not requested

	Partial bool // some response was not read to its end, so a missing counter is unknown, not 0
}

// Connection is one client connection.
type Connection struct {
	Session, Last           string // session ID and last operation
	Received, Sent, Waiting float64
	Average, Longest        float64 // request latency in ms
}

// number parses a number. Anything outside a counter's range is 0.
func number(text string) float64 {
	const most = 1 << 63
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !(n >= 0 && n <= most) { // also rejects NaN
		return 0
	}
	return n
}

// Srvr records a reply to srvr. Without one, the server counts as not serving.
func (r *Reading) Srvr(response string) {
	s := fourletter.ReadSrvr(response)
	r.Mode = s.Mode
	r.Received = float64(s.Received)
	r.Sent = float64(s.Sent)
	r.Waiting = float64(s.Outstanding)
	r.Clients = float64(s.Connections)
}

// Mntr records a reply to mntr. Only counts are used, so negative values become 0.
func (r *Reading) Mntr(response string) {
	r.Numbers = fourletter.ReadMntr(response)
	for name, n := range r.Numbers {
		r.Numbers[name] = max(0, n)
	}
}

// Cons records a reply to cons, which has a line per connection:
// /10.0.0.7:41822[1](queued=0,recved=12,sid=0x1...).
func (r *Reading) Cons(response string) {
	r.Connections = map[string]Connection{}
	for line := range strings.Lines(response) {
		line = strings.TrimPrefix(strings.TrimSpace(line), "/")
		at := strings.LastIndex(line, "](")
		if at < 0 || !strings.HasSuffix(line, ")") {
			continue
		}
		address, values := line[:at], line[at+len("]("):len(line)-1]
		address = address[:max(0, strings.LastIndexByte(address, '['))]
		var c Connection
		for pair := range strings.SplitSeq(values, ",") {
			name, value, _ := strings.Cut(pair, "=")
			switch name {
			case "sid":
				c.Session = value
			case "lop":
				c.Last = value
			case "recved":
				c.Received = number(value)
			case "sent":
				c.Sent = number(value)
			case "queued":
				c.Waiting = number(value)
			case "avglat":
				c.Average = number(value)
			case "maxlat":
				c.Longest = number(value)
			}
		}
		r.Connections[address] = c
	}
}

// Wchc records a reply to wchc: each session ID, followed by the paths that it watches.
func (r *Reading) Wchc(response string) {
	r.Watches = map[string]float64{}
	session := ""
	for line := range strings.Lines(response) {
		switch text := strings.TrimSpace(line); {
		case text == "":
		case strings.HasPrefix(line, "\t"):
			r.Watches[session]++
		default:
			session = text
		}
	}
}
