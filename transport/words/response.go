package words

import (
	"slices"
	"strings"
)

const (
	// edgeBytes is how much of each end of a response is kept. It covers the last lines of srvr.
	edgeBytes = 4 << 10
	// longDump is the size from which a reset counts as cutting a dump, which has no last line to
	// recognize. Quoll sends a shorter one in a single write.
	longDump = 32 << 10

	notServing = "This ZooKeeper instance is not currently serving requests\n"
	refusal    = " is not executed because it is not in the whitelist.\n"
)

// response is what has arrived of the response to a word.
type response struct {
	word       string
	size       int64
	head, tail string
}

func (r *response) add(b []byte) {
	r.size += int64(len(b))
	r.head += string(b[:min(len(b), edgeBytes-len(r.head))])
	r.tail += string(b[max(0, len(b)-edgeBytes):])
	r.tail = r.tail[max(0, len(r.tail)-edgeBytes):]
}

func (r *response) endsLine() bool { return strings.HasSuffix(r.tail, "\n") }

// hasEnded reports whether the text shows that it is complete, however the connection has ended.
func (r *response) hasEnded() bool {
	if r.head == r.word+refusal || (strings.HasPrefix(r.head, notServing) && r.endsLine()) {
		return true
	}
	switch r.word {
	case "ruok":
		return r.head == "imok"
	case "isro":
		return r.head == "rw" || r.head == "ro" || r.head == "null"
	case "srvr", "stat":
		return r.isForeign() || (strings.Contains(r.tail, "\nNode count: ") && r.endsLine())
	case "cons", "wchc", "wchp":
		return r.head == "\n" || strings.HasSuffix(r.tail, "\n\n")
	default:
		return false
	}
}

// isForeign reports whether a response to srvr or stat is in another protocol. Callers quote its
// start, which explains a wrong port better than an error about its end would.
func (r *response) isForeign() bool {
	starts := []string{"Zookeeper version", "ClickHouse Keeper version", notServing, r.word + refusal}
	return !slices.ContainsFunc(starts, func(start string) bool {
		return strings.HasPrefix(r.head, start) || strings.HasPrefix(start, r.head)
	})
}

// isCutListing reports whether a listing stops within a line. That reveals most cuts that end with
// an orderly close, as behind a proxy. The final empty line is not required, because not every
// implementation of the protocol sends it.
func (r *response) isCutListing() bool {
	return slices.Contains([]string{"cons", "dump", "wchc", "wchp"}, r.word) && !r.endsLine()
}

// mayHaveEnded reports whether a response without a recognizable end stops where a complete one
// could. That has to do after a reset, which some servers send in place of an orderly close.
func (r *response) mayHaveEnded() bool {
	switch r.word {
	case "ruok", "isro", "srvr", "stat", "cons", "wchc", "wchp": // hasEnded recognizes their ends
		return false
	case "gtmk", "stmk", "hash": // a single value
		return true
	case "conf": // the membership has no final newline
		return r.endsLine() || strings.HasPrefix(r.tail[strings.LastIndexByte(r.tail, '\n')+1:], "version=")
	case "dump":
		return r.endsLine() && r.size < longDump
	default:
		return r.endsLine()
	}
}
