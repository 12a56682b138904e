package server

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"quoll/membership"
	"quoll/transport/admin"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// source gives the four-letter words what they need to know of the Server.
type source struct{ s *Server }

// Status describes the server, without the values that only DiskUsage and OpenFiles return.
func (v source) Status() admin.Status {
	s := v.s
	r := s.role.Load()
	st := admin.Status{
		Serving: r.serving || s.servesReaders.Load(), Mode: v.mode(r),
		Latency:  admin.Latency{Min: s.stats.latency.minMs(), Max: s.stats.latency.maxMs(), Avg: s.stats.latency.avgMs()},
		Received: s.stats.received.Load(), Sent: s.stats.sent.Load(), Outstanding: int64(r.outstanding), LocalSessions: r.local,
		Connections: s.clients.count(), Dropped: s.stats.rejected.Load(), AuthFailed: s.stats.authFailed.Load(),
		SlowFsyncs: s.metrics.SlowFsyncs.Load(), Config: v.config(), Counters: s.auth.TLS.Counters(),
	}
	st.Responses.Last, st.Responses.Min, st.Responses.Max = s.metrics.Answers.Read()
	if r.serving {
		st.Uptime = time.Since(r.since)
	}
	st.WatchCount = s.watches.total()
	v.treeStatus(&st)
	if len(s.cfg.Servers) > 0 {
		v.quorum(r, &st)
	}
	return st
}

// DiskUsage implements admin.Measurer. It reads the directories, which may have many files.
func (v source) DiskUsage() (data, log int64) {
	c := &v.s.cfg
	return diskUsage(os.DirFS(c.DataDir)), diskUsage(os.DirFS(c.DataLogDir))
}

// OpenFiles implements admin.Measurer.
func (v source) OpenFiles() (n, limit int64) { return openFiles() }

func (v source) treeStatus(st *admin.Status) {
	v.s.treeMu.RLock()
	defer v.s.treeMu.RUnlock()
	t := v.s.replica.Tree()
	st.Zxid, st.NodeCount, st.DataSize = uint64(t.Applied()), t.NodeCount(), t.DataSize()
	st.Ephemerals, st.Sessions = t.EphemeralCount(), t.SessionCount()
	st.Digests = []admin.Digest{{Zxid: uint64(t.Applied()), Digest: t.Digest()}}
}

func (v source) mode(r *roleStatus) admin.Mode {
	switch {
	case !r.serving && v.s.servesReaders.Load():
		return admin.ModeReadOnly
	case !r.serving:
		return ""
	case len(v.s.cfg.Servers) == 0:
		return admin.ModeStandalone
	case r.role == zab.Leading:
		return admin.ModeLeader
	case r.role == zab.Observing, r.members.Since != 0 && !r.members.Ensemble.IsVoter(v.s.cfg.MyID): // it may have lost its vote while it followed
		return admin.ModeObserver
	default:
		return admin.ModeFollower
	}
}

func (v source) quorum(r *roleStatus, st *admin.Status) {
	peer := strings.ToLower(r.role.String())
	if r.role != zab.Looking {
		peer += " - " + strings.ToLower(r.phase.String())
	}
	if r.sync != "" && r.phase == zab.Synchronization {
		peer += " - " + strings.ToLower(r.sync)
	}
	st.Quorum = &admin.Quorum{Peer: peer, Size: len(v.s.ensemble.Voters())}
	if r.members.Since != 0 {
		st.Quorum.Size = len(r.members.Ensemble.Voters())
	}
	st.Quorum.Epoch, st.Quorum.Counter = uint64(zab.Zxid(st.Zxid).Epoch()), zab.Zxid(st.Zxid).Counter()
	if r.role != zab.Leading {
		if v.s.links != nil {
			st.Quorum.SyncedObservers = v.s.links.Fed().Len()
		}
		return
	}
	sizes := &v.s.stats.proposals
	st.Leader = &admin.LeaderStatus{
		Learners: len(r.learners), Uptime: time.Since(r.since),
		Proposals: admin.Sizes{Last: sizes.last.Load(), Min: sizes.least.Load(), Max: sizes.most.Load()},
	}
	for _, l := range r.learners {
		switch {
		case !l.Synced:
			st.Leader.PendingSyncs++
		case l.Votes:
			st.Leader.SyncedFollowers++
		default:
			st.Leader.SyncedObservers++
			st.Quorum.SyncedObservers++
		}
	}
}

// Ready implements admin.Member.
func (v source) Ready(fresh time.Duration) error {
	s := v.s
	if !s.admits() {
		return errors.New("there is no leader, or nothing was heard from it for too long")
	}
	heard := time.Duration(s.clock()-s.since.Load()) * time.Millisecond
	if fresh > 0 && len(s.cfg.Servers) > 0 && heard > fresh {
		return fmt.Errorf("a quorum was heard %v ago", heard)
	}
	return nil
}

// LastSnapshot implements admin.Member.
func (v source) LastSnapshot() (zxid uint64, at time.Time) {
	z, at := v.s.store.LastSnapshot()
	return uint64(z), at
}

// SetLogLevel implements admin.Leveler.
func (v source) SetLogLevel(level slog.Level) bool {
	if v.s.cfg.SetLogLevel == nil {
		return false
	}
	v.s.cfg.SetLogLevel(level)
	return true
}

// Members implements admin.Member.
func (v source) Members() (all []admin.MemberStatus) {
	r := v.s.role.Load()
	var fed zab.Set
	if v.s.links != nil {
		fed = v.s.links.Fed()
	}
	list := v.s.cfg.Membership()
	if l, err := membership.Parse(r.members.Text); err == nil && len(l.Servers) > 0 {
		list = l
	}
	for _, m := range list.Servers {
		quorum, election := cutLast(m.Address, ":")
		host, _ := cutLast(quorum, ":")
		one := admin.MemberStatus{
			ID: int64(m.ID.Number()), Observer: m.Observer, Leads: m.ID == r.leader, Synced: m.ID == r.leader || fed.Has(m.ID),
			QuorumAddress: quorum, ElectionAddress: host + ":" + election, ClientAddress: m.Client,
		}
		for _, l := range r.learners {
			one.Synced = one.Synced || l.Server == m.ID && l.Synced
		}
		all = append(all, one)
	}
	return all
}

// cutLast cuts s around the last sep.
func cutLast(s, sep string) (before, after string) {
	i := max(0, strings.LastIndex(s, sep))
	return s[:i], strings.TrimPrefix(s[i:], sep)
}

func (v source) config() admin.ConfigStatus {
	c := &v.s.cfg
	members := string(membership.Shown(v.s.role.Load().members.Text))
	st := admin.ConfigStatus{
		ClientPort: portOf(v.s.listener), SecureClientPort: portOf(v.s.secured), DataDir: c.DataDir, DataLogDir: c.DataLogDir, TickTime: c.TickTime,
		MaxClientCnxns: max(c.MaxClientCnxns, 0), MinSessionTimeout: max(c.MinSessionTimeout, 0), MaxSessionTimeout: c.MaxSessionTimeout,
		ServerID: int(c.MyID.Number()), InitLimit: c.InitLimit, SyncLimit: c.SyncLimit, Membership: cmp.Or(members, c.ConfigText()),
	}
	if self, ok := c.Self(); ok {
		st.ElectionPort, st.QuorumPort, st.Observer = self.ElectionPort, self.LinkPort, self.Observer
	} else {
		st.ServerID = 0
	}
	return st
}

// Connections lists the client connections.
func (v source) Connections() []admin.Connection {
	var all []admin.Connection
	for _, c := range v.s.clients.all() {
		all = append(all, c.describe())
	}
	return all
}

func (c *clientConn) describe() admin.Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := &c.stats
	last := st.lastOp
	if last == wire.OpNotification && c.Open() {
		last = wire.OpCreateSession // the connection has sent no request yet
	}
	timeout := time.Duration(c.TimeoutMs) * time.Millisecond
	if timeout == 0 {
		timeout = c.s.cfg.HandshakeTimeout
	}
	return admin.Connection{
		Remote: c.remote, Secure: st.secure, Reading: true, Outstanding: int64(c.Pending()), Received: st.received, Sent: st.sent,
		Session: uint64(c.Session), LastOperation: shortName(last), Established: c.since,
		Timeout: timeout, LastCxid: int64(st.lastXid),
		LastZxid: uint64(c.LastZxid), LastResponse: st.lastResponse, LastLatency: st.lastLatency.Milliseconds(),
		Latency: admin.Latency{Min: st.latency.minMs(), Max: st.latency.maxMs(), Avg: st.latency.avgMs()},
	}
}

// shortName returns the name of an operation in the answer to cons.
func shortName(op wire.Op) string {
	names := map[wire.Op]string{
		wire.OpNotification: "NA", wire.OpCreate: "CREA", wire.OpDelete: "DELE", wire.OpExists: "EXIS", wire.OpGetData: "GETD",
		wire.OpSetData: "SETD", wire.OpGetACL: "GETA", wire.OpSetACL: "SETA", wire.OpGetChildren: "GETC", wire.OpSync: "SYNC",
		wire.OpPing: "PING", wire.OpGetChildren2: "GETC", wire.OpMulti: "MULT", wire.OpCreate2: "CREA", wire.OpAuth: "AUTH",
		wire.OpSetWatches: "SETW", wire.OpSetWatches2: "STW2", wire.OpAddWatch: "ADDW", wire.OpWhoAmI: "WHOA",
		wire.OpCloseSession: "CLOS", wire.OpCheckWatches: "CHKW", wire.OpRemoveWatches: "REMW", wire.OpGetEphemerals: "GETE",
		wire.OpGetAllChildrenNumber: "GETACN", wire.OpMultiRead: "MLTR", wire.OpCreateContainer: "CREA", wire.OpCreateTTL: "CREA",
		wire.OpCreateSession: "SESS",
	}
	if name, ok := names[op]; ok {
		return name
	}
	return "UNKN"
}

// Watches lists the data watches.
func (v source) Watches() []admin.Watch {
	sessions := map[uint64]uint64{}
	for _, c := range v.s.clients.all() {
		c.mu.Lock()
		sessions[uint64(c.ID)] = uint64(c.Session)
		c.mu.Unlock()
	}
	w := v.s.watches
	w.mu.Lock()
	defer w.mu.Unlock()
	var all []admin.Watch
	for path, id := range w.table.ByPath() {
		all = append(all, admin.Watch{Path: path, Session: sessions[uint64(id)]})
	}
	return all
}

// expiries returns when each session expires, or nil if this server is not the leader: then it does not know. Only the
// loop calls it.
func (s *Server) expiries() map[zab.SessionID]time.Time {
	if !s.replica.Leads() {
		return nil
	}
	now, all := time.Now(), map[zab.SessionID]time.Time{}
	s.replica.Expiries(func(id zab.SessionID, ticks int64) { all[id] = now.Add(time.Duration(ticks) * tick) })
	return all
}

// Sessions lists all sessions of the ensemble.
func (v source) Sessions() []admin.Session {
	answer := make(chan map[zab.SessionID]time.Time, 1)
	v.s.post(event{expiries: answer})
	var expiries map[zab.SessionID]time.Time
	select {
	case expiries = <-answer:
	case <-v.s.stopped:
	}
	v.s.treeMu.RLock()
	defer v.s.treeMu.RUnlock()
	t := v.s.replica.Tree()
	var all []admin.Session
	t.EachSession(func(s *tree.Session) bool {
		one := admin.Session{ID: uint64(s.ID), Timeout: time.Duration(s.TimeoutMs) * time.Millisecond, Expires: expiries[s.ID]}
		if expiries != nil && one.Expires.IsZero() { // the session is new
			one.Expires = time.Now().Add(one.Timeout)
		}
		t.EachEphemeral(s.ID, func(path []byte) bool {
			one.Ephemerals = append(one.Ephemerals, string(path))
			return true
		})
		slices.Sort(one.Ephemerals)
		all = append(all, one)
		return true
	})
	return all
}

// Reset sets counters to zero.
func (v source) Reset(what admin.ResetScope) {
	if what == admin.ResetServer {
		v.s.stats.latency.reset()
		v.s.stats.received.Store(0)
		v.s.stats.sent.Store(0)
		return
	}
	for _, c := range v.s.clients.all() {
		c.mu.Lock()
		c.stats.received, c.stats.sent = 0, 0
		c.stats.latency.reset()
		c.mu.Unlock()
	}
}

// diskUsage returns the size of all files in a directory. Files that cannot be read count as empty.
func diskUsage(dir fs.FS) (n int64) {
	_ = fs.WalkDir(dir, ".", func(_ string, d fs.DirEntry, fault error) error {
		if fault != nil || d.IsDir() {
			return nil
		}
		if info, err := d.Info(); err == nil {
			n += info.Size()
		}
		return nil
	})
	return n
}

// openFiles returns the number of open file descriptors and their limit, or -1 where the system does not tell.
func openFiles() (n, limit int64) {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return -1, -1
	}
	return int64(len(entries)), maxOpenFiles()
}

// portOf returns the port of a listener, or -1 if it is nil.
func portOf(l net.Listener) int {
	if l == nil {
		return -1
	}
	addr := l.Addr().String()
	i := strings.LastIndexByte(addr, ':')
	n := 0
	for _, r := range addr[i+1:] {
		n = n*10 + int(r-'0')
	}
	return n
}
