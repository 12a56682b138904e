package admin

import (
	"iter"
	"maps"
	"slices"
	"strconv"
	"time"

	"quoll/transport/fourletter"
)

// conf prints the configuration; for a member of an ensemble also its part in it.
func (a *response) conf() {
	c := &a.status.Config
	a.pair("clientPort", "=", int64(c.ClientPort))
	a.pair("secureClientPort", "=", int64(c.SecureClientPort))
	a.text("dataDir=", c.DataDir, "\n")
	a.pair("dataDirSize", "=", a.status.DataDirSize)
	a.text("dataLogDir=", c.DataLogDir, "\n")
	a.pair("dataLogSize", "=", a.status.LogDirSize)
	a.pair("tickTime", "=", c.TickTime.Milliseconds())
	a.pair("maxClientCnxns", "=", int64(c.MaxClientCnxns))
	a.pair("minSessionTimeout", "=", c.MinSessionTimeout.Milliseconds())
	a.pair("maxSessionTimeout", "=", c.MaxSessionTimeout.Milliseconds())
	a.pair("clientPortListenBacklog", "=", -1)
	a.pair("serverId", "=", int64(c.ServerID))
	if a.status.Quorum == nil {
		return
	}
	peerType := int64(0)
	if c.Observer {
		peerType = 1
	}
	a.pair("initLimit", "=", int64(c.InitLimit))
	a.pair("syncLimit", "=", int64(c.SyncLimit))
	a.pair("electionAlg", "=", 3)
	a.pair("electionPort", "=", int64(c.ElectionPort))
	a.pair("quorumPort", "=", int64(c.QuorumPort))
	a.pair("peerType", "=", peerType)
	a.text("membership: \n", c.Membership)
}

// envi must stay below 8 KiB: kazoo reads it with one recv.
func (a *response) envi() {
	a.text("Environment:\nzookeeper.version=", a.words.version, "\n")
	for _, p := range a.words.host() {
		a.text(p.Name, "=", p.Value, "\n")
	}
}

// watchesBySession returns the paths that each session watches. As in ZooKeeper, a session stays
// listed after its last watch has fired.
func (w *Words) watchesBySession() map[uint64][]string {
	all := map[uint64][]string{}
	if l, ok := w.source.(watcherLister); ok {
		for _, session := range l.Watchers() {
			all[session] = []string{}
		}
	}
	for _, watch := range w.source.Watches() {
		all[watch.Session] = append(all[watch.Session], watch.Path)
	}
	return all
}

func (w *Words) watchTotals() (sessions, paths, watches int) {
	if c, ok := w.source.(interface{ WatchTotals() (int, int, int) }); ok { // avoids listing millions of watches
		return c.WatchTotals()
	}
	all, distinct := w.watchesBySession(), map[string]struct{}{}
	for _, watched := range all {
		watches += len(watched)
		for _, path := range watched {
			distinct[path] = struct{}{}
		}
	}
	return len(all), len(distinct), watches
}

func (a *response) wchs() {
	sessions, paths, watches := a.words.watchTotals()
	a.text(strconv.Itoa(sessions), " connections watching ", strconv.Itoa(paths), " paths\nTotal watches:", strconv.Itoa(watches), "\n")
}

// pieceBytes is how much of a streamed listing is written at a time.
const pieceBytes = 32 << 10

// copiedWatches is the WatchStreamer for a Source that is not one.
type copiedWatches struct{ words *Words }

// WatchesByPath implements WatchStreamer.
func (c copiedWatches) WatchesByPath(yield func(Watch) bool) {
	slices.Values(c.words.source.Watches())(yield)
}

// WatchesBySession implements WatchStreamer.
func (c copiedWatches) WatchesBySession(yield func(uint64, iter.Seq[string]) bool) {
	all := c.words.watchesBySession()
	for _, session := range slices.Sorted(maps.Keys(all)) {
		if !yield(session, slices.Values(all[session])) {
			return
		}
	}
}

func (w *Words) watchStreamer() watchStreamer {
	if s, ok := w.source.(watchStreamer); ok {
		return s
	}
	return copiedWatches{w}
}

// shownByPath is WatchesByPath for the viewer. The protected paths come last, as one, with each of
// their sessions once.
func (a *response) shownByPath(yield func(Watch) bool) {
	protected := map[uint64]bool{}
	path, shown := "", ""
	for w := range a.words.watchStreamer().WatchesByPath {
		if w.Path != path {
			path, shown = w.Path, a.viewer.Path(w.Path)
		}
		session := a.viewer.Session(w.Session)
		if shown == fourletter.Protected {
			protected[session] = true
		} else if !yield(Watch{Path: shown, Session: session}) {
			return
		}
	}
	for _, session := range slices.Sorted(maps.Keys(protected)) {
		if !yield(Watch{Path: fourletter.Protected, Session: session}) {
			return
		}
	}
}

// shownBySession is WatchesBySession for the viewer. A protected path keeps its entry, so that the
// watches of a session can be counted.
func (a *response) shownBySession(yield func(uint64, iter.Seq[string]) bool) {
	for session, paths := range a.words.watchStreamer().WatchesBySession {
		shown := func(yield func(string) bool) {
			paths(func(path string) bool { return yield(a.viewer.Path(path)) })
		}
		if !yield(a.viewer.Session(session), shown) {
			return
		}
	}
}

// wchp lists the sessions of each path, wchc the paths of each session.
func (a *response) wchp() {
	first, last := true, ""
	for w := range a.shownByPath {
		if first || w.Path != last {
			a.text(w.Path, "\n")
			first, last = false, w.Path
		}
		a.text("\t")
		a.hex(w.Session)
		a.text("\n")
		if !a.flush(pieceBytes) {
			return
		}
	}
	a.text("\n")
}

func (a *response) wchc() {
	for session, paths := range a.shownBySession {
		a.hex(session)
		a.text("\n")
		for path := range paths {
			a.text("\t", path, "\n")
			if !a.flush(pieceBytes) {
				return
			}
		}
	}
	a.text("\n")
}

// dump prints sessions, their ephemerals, and connections. A server that does not expire sessions
// knows their timeouts only.
func (a *response) dump() {
	sessions, ephemerals, release := a.openSessions()
	defer release()

	a.text("SessionTracker dump:\n")
	if slices.ContainsFunc(sessions, func(s Session) bool { return !s.Expires.IsZero() }) ||
		a.status.Mode == ModeLeader || a.status.Mode == ModeStandalone {
		a.text("Session ")
		a.buckets(len(sessions), func(add func(time.Time, string)) {
			for _, s := range sessions {
				add(s.Expires, "0x"+strconv.FormatUint(s.ID, 16))
			}
		})
	} else {
		a.text("Global Sessions(", strconv.Itoa(len(sessions)), "):\n")
		for _, s := range sessions {
			a.hex(s.ID)
			a.text("\t", strconv.FormatInt(s.Timeout.Milliseconds(), 10), "ms\n")
		}
	}

	a.ephemerals(sessions, ephemerals)

	connections := a.words.connections(a.viewer)
	a.text("Connections dump:\nConnections ")
	a.buckets(len(connections), func(add func(time.Time, string)) {
		for _, c := range connections {
			last := c.LastResponse
			if last.IsZero() {
				last = c.Established
			}
			add(last.Add(c.Timeout), "ip: /"+c.Remote.String()+" sessionId: 0x"+strconv.FormatUint(c.Session, 16))
		}
	})
}

// SessionOpener is a Viewer that lists the sessions itself, without copying all their ephemerals.
type SessionOpener interface {
	// OpenSessions returns the sessions as the viewer may see them, and for each that owns ephemerals
	// a function that lists them. Those are valid until release, so that only one session's paths
	// are in memory at a time.
	OpenSessions() (sessions []Session, ephemerals map[uint64]func() []string, release func())
}

// openSessions is SessionOpener.OpenSessions for any viewer.
func (a *response) openSessions() (sessions []Session, ephemerals map[uint64]func() []string, release func()) {
	if s, ok := a.viewer.(SessionOpener); ok {
		return s.OpenSessions()
	}
	ephemerals = map[uint64]func() []string{}
	for _, s := range a.words.source.Sessions() {
		s.ID = a.viewer.Session(s.ID)
		sessions = append(sessions, s)
		var paths []string
		for _, path := range s.Ephemerals {
			paths = append(paths, a.viewer.Path(path))
		}
		if paths != nil {
			ephemerals[s.ID] = func() []string { return paths }
		}
	}
	return sessions, ephemerals, func() {}
}

func (a *response) ephemerals(sessions []Session, ephemerals map[uint64]func() []string) {
	a.text("ephemeral nodes dump:\nSessions with Ephemerals (", strconv.Itoa(len(ephemerals)), "):\n")
	for _, s := range sessions {
		paths := ephemerals[s.ID]
		if paths == nil {
			continue
		}
		a.hex(s.ID)
		a.text(":\n")
		for _, path := range paths() {
			a.text("\t", path, "\n")
			if !a.flush(pieceBytes) {
				return
			}
		}
	}
}

// buckets prints ZooKeeper's dump of an expiry queue: elements by the second at which they
// expire, "Sets (buckets)/(elements):" in front.
func (a *response) buckets(n int, each func(add func(expires time.Time, element string))) {
	elements := map[int64][]string{}
	each(func(expires time.Time, element string) {
		second := expires.Unix()
		elements[second] = append(elements[second], element)
	})
	seconds := make([]int64, 0, len(elements))
	for s := range elements {
		seconds = append(seconds, s)
	}
	slices.Sort(seconds)
	a.text("Sets (", strconv.Itoa(len(seconds)), ")/(", strconv.Itoa(n), "):\n")
	for _, s := range seconds {
		a.int(int64(len(elements[s])))
		a.text(" expire at ", time.Unix(s, 0).UTC().Format(javaDate), ":\n")
		for _, e := range elements[s] {
			a.text("\t", e, "\n")
			a.flush(pieceBytes)
		}
	}
}
