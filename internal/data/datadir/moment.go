package datadir

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"quoll/internal/data/layout"
	"quoll/log"
	"quoll/tree"
	"quoll/zab"
)

// Moment is a point in a history: just after a txn, or a time. The zero Moment is its end.
type Moment struct {
	Zxid zab.Zxid
	Time time.Time
}

// maxZxid is a zxid after all others.
const maxZxid = ^zab.Zxid(0)

// Find returns the place that holds a moment, and the moment's zxid there. p is a data directory,
// an archive or a file. Find fails unless the data prove what the tree was at that moment: a zxid
// that the history does not contain, a time in a gap or after the last txn, a time near which a
// leader's clock was set back, and a time about which two runs disagree are errors.
func Find(p Place, m Moment) (Place, zab.Zxid, error) {
	disk := p.options().FS
	runs, err := layout.Runs(disk, p.Dir)
	if err != nil {
		return m.inFile(p)
	}
	s := search{Moment: m, archive: len(runs) > 0}
	places := []Place{p}
	if s.archive {
		places = nil
		for _, run := range slices.Backward(runs) {
			places = append(places, Place{FS: p.FS, Dir: run})
		}
	}
	if m == (Moment{}) {
		return places[0], maxZxid, nil
	}
	if m.Zxid != 0 {
		err = s.searchZxid(places)
	} else {
		err = s.searchTime(places)
	}
	if err != nil {
		return p, 0, err
	}
	if s.found == nil {
		return p, 0, s.failure(p)
	}
	return s.found.place, s.found.zxid, nil
}

// inFile is Find for a single file.
func (m Moment) inFile(p Place) (Place, zab.Zxid, error) {
	if m == (Moment{}) {
		return p, maxZxid, nil
	}
	source, err := Look(p)
	if err != nil {
		return p, 0, err
	}
	defer source.Close()
	if m.Zxid != source.Last() {
		err = fmt.Errorf("%s holds the tree at %v only: other moments need a data directory or an archive", p.Dir, source.Last())
	}
	return p, m.Zxid, err
}

// search looks for a moment in the spans of one or more logs, newest first.
type search struct {
	Moment
	archive bool

	found  *match
	next   zab.Zxid // a newer span continues after this txn, and only after the time sought
	before zab.Zxid // the end of the newest span that ends before the time sought
	held   []string // what was seen instead, newest first
}

// match is a moment that was found.
type match struct {
	place Place
	zxid  zab.Zxid
	sum   uint32 // of the txn; 0: only a snapshot holds it
}

// searchZxid searches all logs, because a zxid may occur in two histories.
func (s *search) searchZxid(places []Place) error {
	for _, p := range places {
		if err := s.searchLog(p); err != nil {
			return err
		}
	}
	return nil
}

// searchTime finds the newest log that covers the time, and checks it against all others.
func (s *search) searchTime(places []Place) error {
	all, err := surveyLogs(places, s.Time)
	if err != nil {
		return err
	}
	for i, p := range places {
		err = s.searchLog(p)
		if err != nil {
			return err
		}
		if s.found != nil {
			return all.confirm(i)
		}
	}
	return nil
}

// searchLog searches one log. The spans are read only if the log as it stands lacks the moment.
func (s *search) searchLog(p Place) error {
	opts := p.options()
	if hit, err := s.try(p); hit || err != nil {
		return err
	}
	spans, err := layout.Spans(opts.FS, opts.Dir)
	if err != nil {
		return err
	}
	for _, span := range slices.Backward(spans) {
		view, verr := span.View(opts.FS, opts.SnapDir, opts.Dir)
		if verr != nil {
			return verr
		}
		hit, terr := s.try(Place{FS: view, Dir: p.Dir, LogDir: p.LogDir})
		if hit && terr == nil {
			return nil // the caller reads through the view
		}
		view.Close()
		if terr != nil {
			return terr
		}
	}
	return nil
}

// try reports whether one history holds the moment.
func (s *search) try(p Place) (bool, error) {
	store, err := Open(p)
	if err == nil {
		defer store.Close()
		err = store.Refusal
	}
	if c, ok := errors.AsType[*log.CorruptError](err); (ok && (s.archive || c.Damaged())) || (s.archive && errors.Is(err, ErrNoData)) {
		s.note("unreadable: " + strings.TrimPrefix(err.Error(), "log: "))
		return false, nil
	} else if err != nil {
		return false, err
	}
	z, ok := s.Zxid, store.Recovery.State.History.Contains(s.Zxid)
	if s.Zxid == 0 {
		z, ok, err = s.byTime(store)
		if err != nil {
			return false, err
		}
	} else {
		s.note(store.ranges())
	}
	if !ok || z < store.First() {
		return false, nil
	}
	m := &match{place: p, zxid: z}
	if before, inLog := store.Recovery.State.History.Floor(z); inLog {
		err = store.Each(before, z, func(txn zab.Txn) error { m.sum = crc32.ChecksumIEEE(txn.Data) | 1; return nil })
	}
	switch {
	case s.found == nil || (s.found.sum == 0 && m.sum != 0):
		s.found = m
	case m.sum != 0 && m.sum != s.found.sum:
		err = fmt.Errorf("zxid %v names different txns in %s and in %s, because the server started a new history: "+
			"name one of these runs, or a time", z, p.Dir, s.found.place.Dir)
	}
	return true, err
}

// byTime returns the last txn before the first one that its leader stamped later than the time
// sought, and whether it is certain that no txn is missing in between. That takes a txn at or after
// the time: a log also ends when its server is down or cut off, while the ensemble goes on writing.
func (s *search) byTime(store *Store) (z zab.Zxid, ok bool, err error) {
	var first, last time.Time
	z = store.Horizon()
	base := store.First()
	times := timeline{sought: s.Time}
	err = store.Each(z, store.last, func(txn zab.Txn) error {
		h, derr := tree.DecodeHeader(txn.Data)
		last = time.UnixMilli(h.TimeMs)
		if first.IsZero() && txn.Zxid >= base {
			first = last
		}
		ok = ok || last.After(s.Time)
		if !ok {
			z = txn.Zxid
		}
		times.add(txn.Zxid, last)
		return derr
	})
	switch {
	case err != nil:
		return 0, false, err
	case first.IsZero():
		s.note(fmt.Sprintf("the tree at %v, whose time is unknown", store.last))
	default:
		s.note(fmt.Sprintf("%s to %s (zxids %v to %v)", timeText(first), timeText(last), base, store.last))
	}
	if z == store.Horizon() && !times.reachesBack() { // the time may be in an older span
		if ok {
			s.next = z
		}
		return 0, false, nil
	}
	err = times.check()
	if err != nil { // the survey skips what overlaps a newer run
		return 0, false, err
	}
	ok = ok || z == s.next || !s.Time.After(last)
	if !ok && s.before == 0 {
		s.before = z
	}
	return z, ok, nil
}

func (s *search) note(text string) {
	if !slices.Contains(s.held, text) {
		s.held = append(s.held, text)
	}
}

// failure explains that the moment was not found, and what can be had instead.
func (s *search) failure(p Place) error {
	what := "zxid " + s.Zxid.String()
	if s.Zxid == 0 {
		what = "the tree as of " + timeText(s.Time)
	}
	slices.Reverse(s.held)
	holds := strings.Join(s.held, "\n  ")
	if s.before != 0 {
		holds += fmt.Sprintf("\nIts last txn before that time is %v, but its server may have missed later ones. "+
			"Choose that zxid if the ensemble was idle in between.", s.before)
	}
	return fmt.Errorf("%s does not hold %s; choose a zxid or a time from what it holds:\n  %s", p.Dir, what, holds)
}

// ranges lists the zxids that Tree can reach, one range per epoch.
func (s *Store) ranges() string {
	const most = 8 // older epochs are summarized
	first := s.First()
	ends := slices.DeleteFunc(slices.Clone(s.Recovery.State.History.Ends()), func(z zab.Zxid) bool { return z < first })
	var parts []string
	if first != 0 && (len(ends) == 0 || ends[0].Epoch() != first.Epoch()) {
		parts = append(parts, first.String())
	}
	for _, end := range ends {
		parts = append(parts, fmt.Sprintf("%v to %v", max(first, zab.MakeZxid(end.Epoch(), 1)), end))
	}
	if len(parts) > most {
		parts = slices.Replace(parts, 1, len(parts)-most+2, "...")
	}
	if len(parts) == 0 {
		return "no txns"
	}
	return "zxids " + strings.Join(parts, ", ")
}

func timeText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }
