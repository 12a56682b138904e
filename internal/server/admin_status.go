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
	"sync/atomic"
	"time"

	"quoll/internal/clients"
	"quoll/membership"
	"quoll/transport/admin"
	"quoll/tree"
	"quoll/zab"
)

// source gives the four-letter words what they need to know of the Server.
type source struct{ s *Server }

// Status describes the server, without the values that only DiskUsage and OpenFiles return.
func (v source) Status() admin.Status {
	s := v.s
	r, c := s.role.Load(), s.clients.Stats()
	st := admin.Status{
		Serving: r.serving || s.clients.ServesReaders(), Mode: v.mode(r),
		Latency:  c.Latency,
		Received: c.Received, Sent: c.Sent, Outstanding: int64(r.outstanding), LocalSessions: r.local,
		Connections: c.Connections, Dropped: c.Rejected, AuthFailed: c.AuthFailed,
		SlowFsyncs: s.metrics.SlowFsyncs.Load(), Config: v.config(), Counters: s.auth.TLS.Counters(),
	}
	st.Responses.Last, st.Responses.Min, st.Responses.Max = s.metrics.Answers.Read()
	if r.serving {
		st.Uptime = time.Since(r.since)
	}
	st.WatchCount = c.Watches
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
	case !r.serving && v.s.clients.ServesReaders():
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
	sizes := &v.s.proposals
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
	if !s.clients.Admits() {
		return errors.New("there is no leader, or nothing was heard from it for too long")
	}
	heard := s.clients.LeaseAge()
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
		ClientPort: portOf(v.s.ports.Plain), SecureClientPort: portOf(v.s.ports.Secure), DataDir: c.DataDir, DataLogDir: c.DataLogDir, TickTime: c.TickTime,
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
	return int64(len(entries)), clients.MaxOpenFiles()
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

// sizes has the last, the smallest and the largest size. Only one goroutine may add.
type sizes struct{ last, least, most atomic.Int64 }

func (s *sizes) add(n int64) {
	s.last.Store(n)
	if low := s.least.Load(); low == 0 || n < low {
		s.least.Store(n)
	}
	s.most.Store(max(n, s.most.Load()))
}

// Connections implements admin.Source.
func (v source) Connections() []admin.Connection { return v.s.clients.Connections() }

// Watches implements admin.Source.
func (v source) Watches() []admin.Watch { return v.s.clients.Watches() }

// Reset implements admin.Source.
func (v source) Reset(what admin.ResetScope) { v.s.clients.Reset(what) }

// Word implements clients.Commands.
func (v source) Word(w admin.Word, arg []byte) []byte { return v.s.words.Answer(w, arg) }
