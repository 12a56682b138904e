package replay

import (
	"fmt"
	"strconv"
	"strings"

	"quoll/transport/wire"
)

// Position is a point in the sequence of one watch's events.
type Position struct {
	History uint64 // the history's identity; 0 if it is unknown
	Zxid    int64
	Index   int // the number of the transaction's events that precede the position; 0 means all
}

// Before reports whether p precedes q in the same history.
func (p Position) Before(q Position) bool {
	if p.Zxid != q.Zxid {
		return p.Zxid < q.Zxid
	}
	return p.Index != 0 && (q.Index == 0 || p.Index < q.Index)
}

// Request returns a request, without watches, that resumes at p. The server repeats a transaction
// that p points into, and the Cursor skips the events that it has seen.
func (p Position) Request(tag int32) Request {
	return Request{History: p.History, Zxid: p.Zxid, Inclusive: p.Index > 0, Tag: tag}
}

// String returns the form ZXID[.INDEX][@HISTORY].
func (p Position) String() string {
	s := fmt.Sprintf("%#x", uint64(p.Zxid))
	if p.Index != 0 {
		s += "." + strconv.Itoa(p.Index)
	}
	if p.History != 0 {
		s += "@" + strconv.FormatUint(p.History, 16)
	}
	return s
}

// ParsePosition parses the result of String. The zxid may also be decimal.
func ParsePosition(text string) (Position, error) {
	rest, identity, hasIdentity := strings.Cut(text, "@")
	zxid, index, hasIndex := strings.Cut(rest, ".")
	base := 10
	if digits, hex := strings.CutPrefix(strings.ToLower(zxid), "0x"); hex {
		zxid, base = digits, 16
	}
	var p Position
	var n uint64
	z, err := strconv.ParseUint(zxid, base, 63)
	if err == nil && hasIndex {
		n, err = strconv.ParseUint(index, 10, 31)
	}
	if err == nil && hasIdentity {
		p.History, err = strconv.ParseUint(identity, 16, 64)
	}
	if err != nil {
		return Position{}, fmt.Errorf("invalid position %q: want a zxid such as 0x10000000005, or ZXID.INDEX@HISTORY", text)
	}
	p.Zxid, p.Index = int64(z), int(n)
	return p, nil
}

// Cursor tracks the position of one watch, and removes the events that a replay repeats.
type Cursor struct {
	Position
	sum uint64 // of the Index events; 0 if they were received elsewhere

	// The same two for the events of the current replay.
	repeated    int
	repeatedSum uint64
}

// Verdict says what to do with an event.
type Verdict int

// The verdicts.
const (
	Deliver Verdict = iota
	Skip            // it was delivered before
	Gap             // events may be missing: the watch cannot resume
)

// Rewind prepares for a replay.
func (c *Cursor) Rewind() { c.repeated, c.repeatedSum = 0, 0 }

// Next takes the next event of the watch, whether it is replayed or live.
//
// A connection with other identities may be shown other events of the same transaction, so counting
// them is not enough. Their checksum must match too.
func (c *Cursor) Next(zxid int64, t wire.EventType, path string) Verdict {
	switch {
	case zxid < c.Zxid || (zxid == c.Zxid && c.Index == 0):
		return Skip
	case zxid > c.Zxid && c.repeated < c.Index:
		return Gap
	case zxid > c.Zxid:
		*c = Cursor{History: c.History, Zxid: zxid}
	}
	c.repeated++
	c.repeatedSum = checksum(c.repeatedSum, t, path)
	switch {
	case c.repeated > c.Index:
		c.Index, c.sum = c.repeated, c.repeatedSum
		return Deliver
	case c.repeated == c.Index && c.sum != 0 && c.sum != c.repeatedSum:
		return Gap
	}
	return Skip
}

// Resume takes the response to a request, and its zxid. It reports whether the watch has missed
// nothing.
func (c *Cursor) Resume(r Response, zxid int64) bool {
	if !r.Resumed || c.repeated < c.Index || zxid < c.Zxid {
		return false
	}
	c.History = r.History
	c.Advance(zxid)
	return true
}

// Advance takes the zxid of a reply on a connection where the watch is set. Events precede replies,
// so the watch has missed nothing up to it. Pings thus keep the position of a quiet watch recent.
func (c *Cursor) Advance(zxid int64) {
	if zxid >= c.Zxid {
		*c = Cursor{History: c.History, Zxid: zxid}
	}
}

// checksum extends an FNV-1a hash with an event.
func checksum(sum uint64, t wire.EventType, path string) uint64 {
	const prime = 1099511628211
	sum = (sum ^ uint64(t)) * prime
	for i := range len(path) {
		sum = (sum ^ uint64(path[i])) * prime
	}
	return sum
}
