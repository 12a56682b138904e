package sim

import (
	"slices"
	"strings"

	"quoll/election"
	"quoll/internal/study/film"
	"quoll/tree"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// What a film shows of each server.

// maxShownEntries is how much of the end of a log a frame shows.
const maxShownEntries = 8

// serverView is the camera's view of a server.
type serverView struct {
	*server
	index   int           // of its last state in Film.Servers
	last    serverVersion // at that time
	durable logCopy       // its disk
	pending []zab.Record  // appended but not durable
	writes  int           // counts changes to those two
	vote    election.Vote

	promisedIn roleID // the role in which it last sent ACKEPOCH
}

// roleID identifies one role of one of a server's processes.
type roleID struct {
	process     int
	incarnation uint64
}

func (s *serverView) roleID() roleID { return roleID{s.process, s.peer.Zab().Incarnation()} }

// paperPhase returns the phase as the paper defines it: a learner is in discovery until it has sent
// its promise. A Peer moves on earlier, when it queues the promise to be sent after the fsync.
func (s *serverView) paperPhase() zab.Phase {
	z := s.peer.Zab()
	if z.Phase() == zab.Synchronization && z.Role() != zab.Leading && s.promisedIn != s.roleID() {
		return zab.Discovery
	}
	return z.Phase()
}

// serverVersion changes whenever the visible state of a server does, and is cheap to compare.
type serverVersion struct {
	process, writes             int
	incarnation                 uint64
	role                        zab.Role
	phase                       zab.Phase
	committed, applied, horizon zab.Zxid
	vote                        election.Vote
	ensemble                    *zab.Ensemble
	up, paused, held            bool
}

// logCopy is what a sequence of log records amounts to.
type logCopy struct {
	accepted, current zab.Epoch
	txns              []zab.Record
	base              zab.Zxid // a snapshot has replaced everything up to here
	staged            []zab.Record
}

func (l *logCopy) apply(r zab.Record) {
	switch {
	case r.Kind == zab.RecordAcceptedEpoch:
		l.accepted = r.Epoch
	case r.Kind == zab.RecordCurrentEpoch:
		l.current = r.Epoch
		if l.staged != nil {
			l.base = l.staged[0].Zxid
			l.txns = l.staged[1:]
			l.staged = nil
		}
	case r.Kind == zab.RecordAbandon:
		l.staged = nil
	case r.Kind == zab.RecordInstall, r.Kind == zab.RecordTxn && l.staged != nil:
		l.staged = append(l.staged, r)
	case r.Kind == zab.RecordTxn:
		l.txns = append(l.txns, r)
	case r.Kind == zab.RecordTruncate:
		l.txns = slices.Clip(l.txns[:l.upTo(r.Zxid)])
	}
}

// upTo returns the number of transactions up to z.
func (l *logCopy) upTo(z zab.Zxid) int {
	n := len(l.txns)
	for n > 0 && l.txns[n-1].Zxid > z {
		n--
	}
	return n
}

func (c *camera) watchDisks() {
	for _, s := range c.w.servers {
		c.servers = append(c.servers, &serverView{server: s, index: -1})
	}
	next := c.w.checker.OnDurable
	c.w.checker.OnDurable = func(subject *zabtest.Subject, r zab.Record) {
		next(subject, r)
		s := c.servers[subject.ID-1]
		if len(s.pending) > 0 {
			s.pending = s.pending[1:]
		}
		s.writes++
		s.durable.apply(r)
		switch r.Kind {
		case zab.RecordTxn:
			c.rangeEvent(s, "durable", "R4", r.Zxid)
		case zab.RecordAcceptedEpoch:
			c.event(letter(s.id), "promised", "R3", itoa(int64(r.Epoch)))
		case zab.RecordCurrentEpoch:
			c.event(letter(s.id), "entered", "R2", itoa(int64(r.Epoch)))
		default:
		}
	}
}

// imaged notes what is on a disk of which an image is taken.
func (c *camera) imaged(s *server) {
	if c != nil {
		image := c.servers[s.id-1].durable
		image.txns, image.staged = slices.Clone(image.txns), nil
		c.image = &image
	}
}

// rolledBack notes that the image has replaced a disk.
func (c *camera) rolledBack(server *server) {
	if c != nil {
		s := c.servers[server.id-1]
		s.durable, s.last.horizon = *c.image, 0
		s.writes++
	}
}

// appended notes the records that a server hands to its log.
func (c *camera) appended(server *server, records []zab.Record) {
	if c == nil {
		return
	}
	s := c.servers[server.id-1]
	s.pending = append(s.pending, records...)
	s.writes += len(records)
	for _, r := range records {
		switch {
		case r.Kind == zab.RecordTxn && s.peer.Leads():
			rule := "R1"
			if h, err := tree.DecodeHeader(r.Data); err == nil && expiry(&h) {
				rule = "R25"
			}
			c.event(letter(s.id), "proposes", rule, zabtest.Z(r.Zxid), c.describeEntry(r.Data))
		case r.Kind == zab.RecordTxn:
			c.rangeEvent(s, "appends", "R1", r.Zxid)
		case r.Kind == zab.RecordTruncate:
			c.event(letter(s.id), "truncates", "R9", zabtest.Z(r.Zxid))
		case r.Kind == zab.RecordInstall:
			c.event(letter(s.id), "installs", "R10", zabtest.Z(r.Zxid))
		}
	}
}

// rangeEvent adds an event about a transaction, or extends the same event about its predecessor.
func (c *camera) rangeEvent(s *serverView, kind, rule string, z zab.Zxid) {
	if n := len(c.events); n > 0 && c.events[n-1].Who == letter(s.id) && c.events[n-1].Kind == kind {
		first, _, _ := strings.Cut(c.events[n-1].Args[0], "…")
		c.events[n-1].Args[0] = first + "…" + zabtest.Z(z)
		return
	}
	c.event(letter(s.id), kind, rule, zabtest.Z(z))
}

func (c *camera) observeServer(s *serverView) {
	now := serverVersion{process: s.process, writes: s.writes, up: s.up, held: s.faults.hungDisk, horizon: s.last.horizon}
	if s.up {
		z := s.peer.Zab()
		now.incarnation = z.Incarnation()
		now.role = z.Role()
		now.phase = s.paperPhase()
		now.ensemble = z.Ensemble()
		now.committed = z.Committed()
		now.applied = s.peer.Tree().Applied()
		now.horizon = s.log.Horizon()
		now.vote, now.paused = s.vote, s.faults.pausedUntil > c.now
	} else {
		s.pending = nil
		s.vote = election.Vote{}
		s.durable.staged = nil
	}
	if _, last := s.subject.Disk.Last(); last < s.durable.base || (last == 0 && len(s.durable.txns) > 0) {
		s.durable, now.horizon = logCopy{}, 0 // the disk was replaced
	}
	if now == s.last && s.index >= 0 {
		return
	}
	c.serverEvents(s, &s.last, &now)
	s.last = now
	s.index = len(c.Servers)
	c.changed = true
	c.Servers = append(c.Servers, c.describeServer(s))
}

// serverEvents says what has changed about a server, and by which rule.
func (c *camera) serverEvents(s *serverView, was, now *serverVersion) {
	who := letter(s.id)
	if !now.up {
		if was.up {
			c.event(who, "stops", "")
		}
		return
	}
	z := s.peer.Zab()
	if now.process != was.process {
		c.event(who, "starts", "R19", zabtest.Z(z.LastDurable()))
		was = &serverVersion{committed: now.committed, applied: now.applied}
	}
	if now.incarnation != was.incarnation && was.role != zab.Looking {
		kind, rule := "leaves", "R6"
		switch z.Left() {
		case zab.QuorumLost:
			kind, rule = "lostQuorum", "R23"
		case zab.LeaderGone, zab.LeaderSilent, zab.Abandoned:
			kind = "lostLeader"
		default:
		}
		c.event(who, kind, rule, string(z.Left()))
	}
	switch entered := now.incarnation != was.incarnation; {
	case now.role == zab.Looking && now.vote != was.vote && now.vote.Leader != 0:
		c.event(who, "votes", "R5", letter(now.vote.Leader), itoa(int64(now.vote.Epoch)), zabtest.Z(now.vote.Zxid))
	case entered && now.role == zab.Leading:
		c.event(who, "elected", "R24")
	case entered && now.role != zab.Looking:
		c.event(who, "follows", "R24", letter(z.Leader()))
	case now.phase == zab.Broadcast && was.phase != zab.Broadcast && now.role == zab.Leading:
		c.event(who, "established", "D5", itoa(int64(z.Epoch())))
	case now.phase == zab.Broadcast && was.phase != zab.Broadcast:
		c.event(who, "serves", "R13")
	}
	if now.committed != was.committed && now.role == zab.Leading {
		c.event(who, "commits", "R14", zabtest.Z(now.committed))
	}
	if now.applied != was.applied {
		c.event(who, "applies", "R16", zabtest.Z(now.applied))
	}
}

// history returns the log with the records that are not durable yet.
func (s *serverView) history() logCopy {
	all := s.durable
	all.txns, all.staged = slices.Clip(all.txns), slices.Clip(all.staged)
	for _, r := range s.pending {
		all.apply(r)
	}
	return all
}

func (c *camera) describeServer(s *serverView) film.Server {
	m := &s.last
	d := film.Server{
		Name: letter(s.id), Role: "down", Held: m.held, Paused: m.paused,
		Accepted: uint32(s.durable.accepted), Current: uint32(s.durable.current),
	}
	if s.up {
		d.Role, d.Phase = strings.ToLower(m.role.String()), strings.ToLower(m.phase.String())
		d.Leader = letter(s.peer.Zab().Leader())
		d.Vote = letter(m.vote.Leader)
		d.Voters = votersOf(m.ensemble)
		if d.Leader != "" {
			d.Vote = d.Leader
		}
		d.Znodes = c.znodes(s.peer.Tree())
	}
	all := s.history()
	txns := all.txns[all.upTo(m.horizon):]
	if base := max(all.base, m.horizon); base != 0 {
		d.Snapshot = zabtest.Z(base)
	}
	d.Earlier = max(0, len(txns)-maxShownEntries)
	for _, r := range txns[d.Earlier:] {
		e := film.Entry{Zxid: zabtest.Z(r.Zxid), Text: c.describeEntry(r.Data), State: "durable"}
		pending := slices.ContainsFunc(s.pending, func(p zab.Record) bool {
			return p.Kind == zab.RecordTxn && p.Zxid == r.Zxid
		})
		e.Unsynced = pending && r.Zxid <= m.committed
		switch {
		case r.Zxid <= m.applied:
			e.State = "applied"
		case r.Zxid <= m.committed:
			e.State = "committed"
		case pending:
			e.State = "appended"
		}
		d.Log = append(d.Log, e)
	}
	return d
}

// votersOf returns the letters of the voters, with both lists during a change.
func votersOf(e *zab.Ensemble) string {
	if old, next := e.Change(); old != nil {
		return votersOf(old) + "+" + votersOf(next)
	}
	var letters strings.Builder
	for _, id := range e.Voters() {
		letters.WriteString(letter(id))
	}
	return letters.String()
}

// znodes lists the first znodes of a tree, with their data.
func (c *camera) znodes(t *tree.Tree) (all []string) {
	var walk func(dir string)
	walk = func(dir string) {
		n, _ := t.Lookup([]byte(dir))
		if data := t.Data(n); len(data) > 0 {
			all = append(all, dir+"="+string(brief(data)))
		} else if dir != "/" {
			all = append(all, dir)
		}
		var children []string
		t.EachChild(n, func(name []byte) bool {
			children = append(children, strings.TrimSuffix(dir, "/")+"/"+string(name))
			return len(children) <= maxShownNodes
		})
		slices.Sort(children)
		for _, child := range children {
			if child != "/zookeeper" && len(all) < maxShownNodes {
				walk(child)
			}
		}
	}
	walk("/")
	return all
}
