package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"quoll/log"
	"quoll/tree"
	"quoll/zab"
)

// survey checks a time against all txns of a source. A search reads one history at a time, and so
// cannot see a clock step in a gap, or a run that contradicts another.
type survey struct {
	sought time.Time
	logs   []surveyedLog // newest first
}

// surveyedLog is a run of an archive, or the log of a server.
type surveyedLog struct {
	place    Place
	first    stamp // zero if it has no txn
	latest   stamp // the txn with the latest time up to the time sought, or zero
	repeated bool  // a newer log contains its first txn
}

// stamp is the zxid and the time of a txn. Unlike a zxid alone, it identifies a txn across histories.
type stamp struct {
	zxid   zab.Zxid
	timeMs int64
}

func (s stamp) time() time.Time { return time.UnixMilli(s.timeMs) }

// surveyLogs reads the logs, given newest first, and fails if their times are out of order around sought.
func surveyLogs(places []Place, sought time.Time) (*survey, error) {
	s := &survey{sought: sought}
	for _, p := range places {
		first, err := firstStamp(p.options())
		if err != nil {
			return nil, err
		}
		s.logs = append(s.logs, surveyedLog{place: p, first: first})
	}
	all := timeline{sought: sought}
	for i := range s.logs {
		stretches, err := s.read(i)
		if err != nil {
			return nil, err
		}
		all.stretches = append(stretches, all.stretches...)
	}
	return s, all.check()
}

// read returns the part of the timeline that log i adds to the newer logs. Runs overlap if they were
// copied from different servers, or from one whose disk was rolled back.
func (s *survey) read(i int) ([]stretch, error) {
	starts := map[stamp][]int{}
	for j := range s.logs {
		starts[s.logs[j].first] = append(starts[s.logs[j].first], j)
	}
	l, part := &s.logs[i], timeline{sought: s.sought}
	overlaps := l.repeated
	err := eachStamp(l.place.options(), func(txn stamp) {
		for _, j := range starts[txn] {
			if j < i {
				overlaps = true
			} else if j > i {
				s.logs[j].repeated = true
			}
		}
		if !overlaps {
			part.add(txn.zxid, txn.time())
		}
		if txn.timeMs >= l.latest.timeMs && !txn.time().After(s.sought) {
			l.latest = txn
		}
	})
	return part.stretches, err
}

// confirm fails if another log has a txn between the last one of log i and the time sought. That
// txn either never committed, or was lost when the disks were rolled back; the logs cannot tell which.
func (s *survey) confirm(i int) error {
	found := &s.logs[i]
	for _, l := range s.logs {
		if l.latest.timeMs > found.latest.timeMs {
			return fmt.Errorf("two runs disagree about the tree as of %s; name one of them as the source, or choose a zxid:\n"+
				"  %s: zxid %v of %s\n  %s: zxid %v of %s", timeText(s.sought),
				l.place.Dir, l.latest.zxid, timeText(l.latest.time()),
				found.place.Dir, found.latest.zxid, timeText(found.latest.time()))
		}
	}
	return nil
}

// firstStamp returns the first txn of a log, or zero if it has none.
func firstStamp(opts log.Options) (first stamp, err error) {
	done := errors.New("done")
	err = eachRecord(opts, func(r zab.Record) (rerr error) {
		if r.Kind != zab.RecordTxn {
			return nil
		}
		first, rerr = stampOf(r)
		if rerr != nil {
			return rerr
		}
		return done
	})
	return first, ignoring(err, done)
}

// eachStamp calls f with the txns of a log in order, across gaps, except those that were truncated.
func eachStamp(opts log.Options, f func(stamp)) error {
	frozen, err := log.Freeze(opts)
	if err != nil {
		return err
	}
	defer frozen.Close()
	opts.FS = frozen
	var ends []zab.Zxid // for each truncation, the last zxid that survives it and all later ones
	err = eachRecord(opts, func(r zab.Record) error {
		if r.Kind == zab.RecordTruncate {
			for i := range ends {
				ends[i] = min(ends[i], r.Zxid)
			}
			ends = append(ends, r.Zxid)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return eachRecord(opts, func(r zab.Record) error {
		if len(ends) > 0 && r.Kind == zab.RecordTruncate {
			ends = ends[1:]
		}
		if r.Kind != zab.RecordTxn || (len(ends) > 0 && r.Zxid > ends[0]) {
			return nil
		}
		txn, serr := stampOf(r)
		if serr == nil {
			f(txn)
		}
		return serr
	})
}

func stampOf(r zab.Record) (stamp, error) {
	h, err := tree.DecodeHeader(r.Data)
	return stamp{zxid: r.Zxid, timeMs: h.TimeMs}, err
}

// eachRecord calls f with the readable records of a log. The search reports corruption that matters.
func eachRecord(opts log.Options, f func(zab.Record) error) error {
	segments, err := log.Segments(opts.FS, opts.Dir)
	if err != nil {
		return ignoring(err, fs.ErrNotExist)
	}
	for _, name := range segments {
		_, err = log.ReadSegmentFile(opts.FS, name, f)
		err = ignoring(ignoringCorruption(err), fs.ErrNotExist)
		if err != nil {
			return err
		}
	}
	return nil
}
