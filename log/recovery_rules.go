package log

import (
	"errors"
	"fmt"

	"quoll/log/datafiles"
	"quoll/zab"
)

// headerState is the outcome of reading a segment's header.
type headerState uint8

const (
	headerMissing headerState = iota // incomplete or corrupt
	headerGood
	headerUnknown  // has an unsupported version
	headerMismatch // valid, but does not belong at this point in the log
	numHeaderStates
)

// segmentCondition holds the facts that decide what recovery does with a segment.
type segmentCondition struct {
	header     headerState
	newest     bool // no later segment has a valid header
	needed     bool // it is the oldest remaining segment, but not the log's first
	corrupt    bool // it has bytes after its last valid record, or ends too early
	wasDurable bool // a later mark proves that the bad bytes were once durable
}

// recoveryRule is one row of the recovery table.
type recoveryRule struct {
	name    string
	matches func(f segmentCondition) bool
	apply   func(r *recovery, s *segment, t *scanResult) error
}

// recoveryRules decides whether a segment is kept, truncated or refused (R19). Exactly one row
// matches any segmentCondition.
var recoveryRules = []recoveryRule{
	{
		"intact",
		func(f segmentCondition) bool { return f.header == headerGood && !f.corrupt },
		(*recovery).keepSegment,
	},
	{
		// A crash interrupted this write, so it was never acknowledged.
		"torn tail",
		func(f segmentCondition) bool { return f.header == headerGood && f.corrupt && f.newest && !f.wasDurable },
		(*recovery).truncateTornTail,
	},
	{
		"corruption of durable records",
		func(f segmentCondition) bool {
			return f.header == headerGood && f.corrupt && (!f.newest || f.wasDurable)
		},
		(*recovery).rejectTail,
	},
	{
		// The header is durable before the first block, so this file never held a record.
		"segment never begun",
		func(f segmentCondition) bool {
			return f.header == headerMissing && f.newest && !f.wasDurable && !f.needed
		},
		(*recovery).removeSegment,
	},
	{
		"lost header",
		func(f segmentCondition) bool {
			return f.header == headerMissing && (!f.newest || f.wasDurable || f.needed)
		},
		rejectHeader(errNoHeader),
	},
	{
		"other version",
		func(f segmentCondition) bool { return f.header == headerUnknown },
		rejectHeader(fmt.Errorf("%w: run the newer release that wrote it", errVersion)),
	},
	{
		"wrong place",
		func(f segmentCondition) bool { return f.header == headerMismatch },
		rejectHeader(errors.New("the header does not continue the previous segment")),
	},
}

// scanResult is the outcome of scanning a segment.
type scanResult struct {
	header   *header // nil if invalid
	size     int64   // file size
	validEnd int64   // end of the last valid record, or of the header
	stop     int64   // first byte that is not part of a record, a mark or padding
	err      error   // why the scan stopped; nil at the normal end of the log
}

// end returns the offset of the next block.
func (t *scanResult) end() int64 { return align(t.validEnd) }

// keepSegment adds a segment to the log. If a truncation left its last sector short, it is
// extended, and makeDurable later syncs the change.
func (r *recovery) keepSegment(s *segment, t *scanResult) error {
	if t.size < t.end() {
		if err := s.file.Truncate(t.end()); err != nil {
			return r.log.fail("extend", r.log.segmentPath(s), err)
		}
	}
	s.refs = 1
	s.header = t.header.size
	s.end = t.end()
	r.log.segments = append(r.log.segments, s)
	r.log.current = s
	// It is durable once makeDurable has synced it.
	r.log.durable = datafiles.Position{Segment: s.sequence, Offset: t.validEnd, Chain: r.chain}
	r.Bytes += t.validEnd
	return nil
}

// truncateTornTail truncates a torn tail. It leaves the last sector alone unless the tail starts
// inside it, which can happen only in a block that never became durable. makeDurable syncs the
// truncation before anything depends on it; after a crash before then, recovery finds the same tail
// again.
func (r *recovery) truncateTornTail(s *segment, t *scanResult) error {
	at := t.end()
	if t.stop < at {
		at = t.validEnd
	}
	if err := s.file.Truncate(at); err != nil {
		return r.log.fail("truncate torn tail of", r.log.segmentPath(s), err)
	}
	t.size = at
	reason := "incomplete block"
	if t.err != nil {
		reason = t.err.Error()
	}
	r.Torn = &TornTail{
		Segment: r.log.segmentPath(s),
		Offset:  at,
		Last:    r.replayed.activeBranch().history.Last(),
		Reason:  reason,
	}
	return r.keepSegment(s, t)
}

// removeSegment removes a segment file that was never used.
func (r *recovery) removeSegment(s *segment, _ *scanResult) error {
	name := r.log.segmentPath(s)
	if err := r.log.fs.Remove(name); err != nil {
		return fmt.Errorf("log: remove unused segment %s: %w", name, err)
	}
	return nil
}

func (r *recovery) rejectTail(s *segment, t *scanResult) error {
	err := t.err
	if err == nil {
		err = errors.New("the segment does not end where the log recorded its end")
	}
	return r.corrupt(s.sequence, t.stop, err)
}

func rejectHeader(err error) func(*recovery, *segment, *scanResult) error {
	return func(r *recovery, s *segment, _ *scanResult) error { return r.corrupt(s.sequence, 0, err) }
}

// corrupt returns the CorruptError for a position in a segment.
func (r *recovery) corrupt(sequence uint64, offset int64, err error) error {
	var last zab.Zxid
	if len(r.log.segments) > 0 || offset > 0 {
		last = r.replayed.activeBranch().history.Last()
	}
	return &CorruptError{
		Segment: r.log.segmentPath(&segment{sequence: sequence}),
		Offset:  offset,
		Last:    last,
		Err:     err,
	}
}

// rule returns the row of recoveryRules that matches f.
func (f segmentCondition) rule() *recoveryRule {
	for i := range recoveryRules {
		if recoveryRules[i].matches(f) {
			return &recoveryRules[i]
		}
	}
	panic(fmt.Sprintf("log: no verdict for %+v", f))
}
