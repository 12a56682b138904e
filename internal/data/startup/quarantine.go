package startup

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"time"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/zab"
	"quoll/zab/lineage"
	"quoll/zab/membership"
)

// QuarantineName is the directory, in the data and in the log directory, for files that were
// replaced. It has one subdirectory per Event.
const QuarantineName = "quarantine"

// Reason is why files were quarantined.
type Reason string

// The reasons.
const (
	CorruptLog      Reason = "corrupt"
	CorruptSnapshot Reason = "snapshot"  // the log and the other snapshots stayed in use
	Repaired        Reason = "repaired"  // by the running server; a new snapshot covers them
	Replaced        Reason = "replaced"  // by restore, import or recover
	Abandoned       Reason = "abandoned" // in order to join another history
	Diverged        Reason = "diverged"  // a quorum had another tree at the same zxid
	// Earlier is the reason and the name of the files that earlier releases have put directly into
	// the quarantine directory.
	Earlier Reason = "earlier"
)

// Event is one occasion on which files were quarantined.
type Event struct {
	Name         string // NUMBER-TIME-REASON-HISTORY-ZXID
	Reason       Reason
	SnapDir, Dir string // as in log.Options; equal if only one of them exists

	number int
	stamp  string // empty for Earlier
	last   string
}

// stampLayout is the TIME in an event's name. It sorts chronologically.
const stampLayout = "20060102T150405Z"

var eventName = regexp.MustCompile(`^(\d{4,9})-(\d{8}T\d{6}Z)-([a-z]+)-[0-9a-f]+-(0x[0-9a-f]+)$`)

// Events lists the quarantine of a server, oldest first.
func Events(o log.Options) (all []Event) {
	o = withDefaults(o)
	add := func(e Event, dir string) {
		if held, _ := dataFiles(log.Options{FS: o.FS, SnapDir: dir, Dir: dir}); len(held) == 0 {
			return
		}
		if i := slices.IndexFunc(all, func(known Event) bool { return known.Name == e.Name }); i >= 0 {
			all[i].Dir = dir
			return
		}
		e.SnapDir, e.Dir = dir, dir
		all = append(all, e)
	}
	for _, dir := range directories(o) {
		dir = path.Join(dir, QuarantineName)
		add(Event{Name: string(Earlier), Reason: Earlier}, dir)
		names, _ := o.FS.List(dir) // most servers have none
		for _, name := range names {
			if m := eventName.FindStringSubmatch(name); m != nil {
				number, _ := strconv.Atoi(m[1])
				add(Event{Name: name, Reason: Reason(m[3]), number: number, stamp: m[2], last: m[4]}, path.Join(dir, name))
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Event) int { return cmp.Compare(a.number, b.number) })
	return all
}

// EventsSince returns the names of those events that are from the second of t on.
func EventsSince(events []Event, t time.Time) (names []string) {
	for _, e := range events {
		if e.stamp >= t.UTC().Format(stampLayout) {
			names = append(names, e.Name)
		}
	}
	return names
}

// Path returns the name by which the data tools know the event.
func (e *Event) Path() string {
	if e.Reason == Earlier {
		return path.Join(e.SnapDir, e.Name)
	}
	return e.SnapDir
}

// WithEvent returns o with a new event for the files that are quarantined through it. The event is
// named when the first file moves.
func WithEvent(o log.Options, why Reason) log.Options {
	o = withDefaults(o)
	o.QuarantineEvent = lazyEvent(o, func() string { return nameEvent(o, why) })
	return o
}

// RepairEvent returns a new event for the files that a running server replaces with its snapshot at
// z. Unlike WithEvent, it reads neither the log nor a snapshot.
func RepairEvent(o log.Options, z zab.Zxid) func() (string, error) {
	o = withDefaults(o)
	return lazyEvent(o, func() string {
		held := Held{Last: z}
		if baseline := ReadListState(o.FS, o.SnapDir).Baseline; baseline != nil {
			held.Membership = baseline.Append(nil)
		}
		return newEventName(o, Repaired, held)
	})
}

// lazyEvent returns a log.Options.QuarantineEvent that calls choose when the first file moves.
func lazyEvent(o log.Options, choose func() string) func() (string, error) {
	name := ""
	return func() (_ string, err error) {
		if name == "" {
			name = choose()
			err = pairEvent(o, name)
		}
		return name, err
	}
}

// nameEvent continues the last event if a crash has interrupted it. The end of the log moves last,
// so the remaining files then still have that event's zxid.
func nameEvent(o log.Options, why Reason) string {
	held := survey(o, false)
	if all := Events(o); len(all) > 0 {
		e := all[len(all)-1]
		files, _ := dataFiles(o) // the caller has listed them already
		collides := slices.ContainsFunc(files, func(file string) bool {
			_, err := o.FS.Stat(path.Join(path.Dir(file), QuarantineName, e.Name, path.Base(file)))
			return err == nil
		})
		if e.Reason == why && (e.last == held.Last.String() || held.Last == 0) && !collides {
			return e.Name
		}
	}
	return newEventName(o, why, held)
}

func newEventName(o log.Options, why Reason, held Held) string {
	number, now := 1, time.Now
	if all := Events(o); len(all) > 0 {
		number = all[len(all)-1].number + 1
	}
	if o.Now != nil {
		now = o.Now
	}
	stamp := now().UTC().Format(stampLayout)
	return fmt.Sprintf("%04d-%s-%s-%x-%v", number, stamp, why, HistoryOf(held.Membership), held.Last)
}

// pairEvent lets the tools find either directory of an event from the other.
func pairEvent(o log.Options, name string) error {
	if o.Dir == o.SnapDir {
		return nil
	}
	in := func(dir string) string { return path.Join(dir, QuarantineName, name) }
	text, err := json.Marshal(datafiles.Pairing{Snapshots: in(o.SnapDir), Log: in(o.Dir)})
	for _, dir := range directories(o) {
		err = errors.Join(err, o.FS.MkdirAll(in(dir)), log.ReplaceFile(o.FS, in(dir), datafiles.Directories, text))
	}
	return err
}

// Held describes whatever can be read of a server's files, even if they do not form a log.
type Held struct {
	Membership []byte   // the last one, or nil
	Last       zab.Zxid // the highest zxid
}

// HistoryOf returns the identity or token in the text of a membership, or 0.
func HistoryOf(text []byte) lineage.ID {
	if l, err := membership.Parse(text); err == nil {
		return l.HistoryID
	}
	origin, _ := lineage.ParseOrigin(text)
	return origin.Token
}

// CountDiverged returns how many of the events hold a tree that differed from the quorum's.
func CountDiverged(events []Event) (n int) {
	for _, e := range events {
		if e.Reason == Diverged {
			n++
		}
	}
	return n
}
