package opscmd

import (
	"errors"
	"fmt"

	"quoll/internal/human"
	"quoll/transport/words"
)

// partial is the start of a response that exceeded the command's own limit on size or time. The
// server is not at fault: Apache ZooKeeper's mntr grows with the number of top-level znodes.
type partial struct {
	lines string
	why   string
}

// partialResponse returns what a failed query has read, if a limit has ended it.
func (s *severalServers) partialResponse(word string, err error) (p partial, ok bool) {
	cut, ok := errors.AsType[*words.IncompleteError](err)
	switch {
	case ok && cut.TooLarge():
		return partial{cut.Lines, fmt.Sprintf("the response to %s is larger than %s", word, human.Bytes(cut.Bytes))}, true
	case ok && cut.Timeout():
		return partial{cut.Lines, fmt.Sprintf("the response to %s takes longer than --timeout=%v", word, s.Timeout)}, true
	default:
		return partial{}, false
	}
}
