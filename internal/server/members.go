package server

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"quoll/config"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/membership"
	"quoll/replica"
	"quoll/zab"
)

// The membership of the ensemble is in the log (replica/members.go). This file has what a Server adds: the list of servers in
// its configuration, what it remembers about that list until the next start, and to which servers it connects.

// ErrDataAside is returned by Err when the data of this server were not those of its ensemble. They were moved to the
// directory quarantine beside them. Start the server again, and it gets all data from the leader.
var ErrDataAside = errors.New("quoll: the data of this server were not those of its ensemble and are put aside")

const (
	keptListName    = "serverlist" // in DataDir: see keptList
	newEnsembleName = membership.AnewName
	asideName       = "putaside" // in DataDir: the data of this server were moved to quarantine
)

// keptList is what a server remembers about the list of servers in its configuration. The list is a wish only if it
// was changed since it was read last. So an old file never undoes a change.
type keptList struct {
	read     uint64           // digest of the voters in the list that was read last
	since    zab.Zxid         // the membership that this list was written to replace; 0 if it is not known yet
	founders *membership.List // with which this server would found an ensemble

	// What says whether an address in the configuration is newer than the one that clients have given to a server since.
	config uint64           // digest of the whole list that was read last
	then   *membership.List // the membership of that time; nil: not known yet
}

func (k *keptList) text() string {
	text := fmt.Sprintf("read=%x\nsince=%x\n%s\n#config=%x", k.read, uint64(k.since), k.founders.Append(nil), k.config)
	if k.then != nil {
		text += thenPrefix + strings.ReplaceAll(string(k.then.Append(nil)), "\n", thenPrefix)
	}
	return text
}

const thenPrefix = "\n#then." // of the lines of keptList.then, which are comments to membership.Parse

// loadKeptList reads the file in dir. It returns the zero keptList if there is none, or if it is damaged.
func loadKeptList(disk vfs.FS, dir string) (k keptList) {
	text, err := readFile(disk, path.Join(dir, keptListName))
	if err != nil {
		return keptList{}
	}
	read, rest, _ := strings.Cut(string(text), "\n")
	since, rest, _ := strings.Cut(rest, "\n")
	var err1, err2 error
	k.read, err1 = strconv.ParseUint(strings.TrimPrefix(read, "read="), 16, 64)
	zxid, err2 := strconv.ParseUint(strings.TrimPrefix(since, "since="), 16, 64)
	k.since = zab.Zxid(zxid)
	k.founders, err = membership.Parse([]byte(rest))
	if errors.Join(err, err1, err2) != nil {
		return keptList{}
	}
	if _, after, ok := strings.Cut(rest, "\n#config="); ok { // without it the address in the configuration counts
		digest, then, _ := strings.Cut(after, thenPrefix)
		k.config, _ = strconv.ParseUint(digest, 16, 64)
		k.then, _ = membership.Parse([]byte(strings.ReplaceAll(then, thenPrefix, "\n")))
	}
	return k
}

func readFile(disk vfs.FS, name string) ([]byte, error) {
	f, err := disk.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil || size > membership.MaxText+1<<10 {
		return nil, errors.Join(err, fmt.Errorf("%s: %d bytes", name, size))
	}
	text := make([]byte, size)
	_, err = f.ReadAt(text, 0)
	return text, err
}

// listConfig sets the fields of the Replica's Config that are about the list of servers.
func (s *Server) listConfig(p *replica.Config) {
	p.Servers = s.cfg.Membership()
	s.kept = loadKeptList(s.cfg.FS, s.cfg.DataDir)
	written := s.cfg.Written
	// With the version, a written list that an operator changes is new, even if he changes it back to the one that he had before.
	switch digest := s.ensemble.VotersDigest() ^ uint64(written.Version); {
	case written.Version != 0 && !written.Changed: // the operator's last list stays known, in case that it comes back
		s.kept.since = replica.NoWish
	case s.kept.read != digest:
		s.kept.read, s.kept.since = digest, 0
	}
	h := fnv.New64a()
	_, _ = h.Write(p.Servers.Append(nil))
	if digest := h.Sum64(); s.kept.config != digest {
		s.kept.config, s.kept.then = digest, nil
	}
	p.Founders, p.WishSince = s.kept.founders, s.kept.since
	p.FoundTicks = 2 * ticks(s.cfg.TickTime)
	if _, err := s.cfg.FS.Stat(path.Join(s.cfg.DataDir, asideName)); err == nil {
		p.FoundTicks = math.MaxInt32 // an ensemble with data exists: this server never founds another one
	}
	if _, err := s.cfg.FS.Stat(path.Join(s.cfg.DataDir, newEnsembleName)); err == nil {
		p.Anew = true
		_ = s.cfg.FS.Remove(path.Join(s.cfg.DataDir, config.LastServersName)) // those of the old ensemble, if there was one
	}
}

// keepList writes the file with keptList, if its content has changed.
func (s *Server) keepList() error {
	s.kept.founders, s.kept.since = s.replica.Founders(), s.replica.Wish()
	text := s.kept.text()
	if text == s.keptText {
		return nil
	}
	if err := log.ReplaceFile(s.cfg.FS, s.cfg.DataDir, keptListName, []byte(text)); err != nil {
		return err
	}
	s.keptText = text
	return nil
}

// othersVote reports whether the data have a list of servers with more than one voter.
func (s *Server) othersVote() bool {
	m := s.replica.Zab().Membership()
	return m.Since != 0 && !m.Alone && len(m.Ensemble.Voters()) > 1
}

// checkAlone returns an error if a standalone server has the data of an ensemble. The other servers may go on with
// them, and then there would be two different histories.
func (s *Server) checkAlone() error {
	if !s.cfg.Standalone() || !s.othersVote() {
		return nil
	}
	return fmt.Errorf("the data in %s belong to an ensemble of servers %v, and the configuration names no servers: write the server.N lines of "+
		"that ensemble; or, if this server is to go on alone with them, whatever the others do, create the file %s",
		s.cfg.DataDir, s.replica.Zab().Membership().Ensemble.Voters(), path.Join(s.cfg.DataDir, newEnsembleName))
}

// observeMembers is called after each turn. It logs what operators should know about the membership, and connects to
// new members.
func (s *Server) observeMembers() {
	m := s.replica.Zab().Membership()
	if awaits := s.replica.Awaits(); awaits != s.waitsFor {
		s.waitsFor = awaits
		if awaits != "" {
			s.logger.Warn("servers have another list of servers in their configuration than the ensemble; it becomes the ensemble's when enough have it", "waits_for", awaits)
		}
	}
	if refused := s.replica.RefusedChange(); refused != s.refusedChange {
		s.refusedChange = refused
		if refused.N > 0 {
			s.logger.Warn("a client asked for another membership and was refused: nothing has changed", "why", refused.Why)
		}
	}
	if missing := s.replica.Zab().Missing(); len(missing) > 0 && !slices.Equal(missing, s.missing) {
		s.missing = missing
		s.logger.Warn("no epoch can begin without these servers: others have lost their data, or had none yet, and what is missing may be here. "+
			"Start them; if their data are lost for good, see the file initialize in docs/OPERATE.md", "missing", missing)
	}
	if s.kept.since != s.replica.Wish() {
		if err := s.keepList(); err != nil { // the server goes on, but may take an old list for a new one later
			s.logger.Error("cannot keep which list of servers was read", "err", err)
		}
	}
	if m.Since != s.membersSince {
		s.adoptMembers(m)
	}
	s.noteCommitted(m)
}

// adoptMembers goes by the addresses of a new membership.
func (s *Server) adoptMembers(m *zab.Membership) {
	s.membersSince = m.Since
	if m.Since == 0 {
		return
	}
	s.logger.Info("members of the ensemble", "voters", m.Ensemble.Voters(), "zxid", m.Since, "ensemble", fmt.Sprintf("%x", m.Name))
	l, err := membership.Parse(m.Text)
	if err != nil {
		return
	}
	if s.kept.then == nil {
		s.kept.then = l
		if err := s.keepList(); err != nil { // it costs the next start the addresses that clients give
			s.logger.Error("cannot keep which list of servers was read", "err", err)
		}
	}
	s.setServers(s.allServers(l))
	if l.Request != (zab.RequestID{}) {
		s.openGivenPorts(s.ownLine(l))
	}
}

// allServers returns the servers of l and of the configuration. If both have a server, the address in the configuration
// counts, because operators change it when a server moves, unless a client has given the server another address since.
func (s *Server) allServers(l *membership.List) []ServerSpec {
	all := append([]ServerSpec(nil), s.cfg.Servers...)
	have := map[zab.ServerID]bool{}
	for i := range all {
		have[all[i].ID] = true
		now, then := l.Server(all[i].ID), s.kept.then.Server(all[i].ID)
		if now == nil || now.Anywhere() || then != nil && then.Address == now.Address {
			continue
		}
		if spec, err := config.ParseServerAddress(now.Address); err == nil {
			all[i].Host, all[i].LinkPort, all[i].ElectionPort = spec.Host, spec.LinkPort, spec.ElectionPort
		}
	}
	for ; l != nil; l = l.Old {
		for i := range l.Servers {
			m := &l.Servers[i]
			spec, err := config.ParseServerAddress(m.Address)
			if have[m.ID] || err != nil {
				continue
			}
			have[m.ID] = true
			spec.ID, spec.Observer, spec.ClientAddress = m.ID, m.Observer, m.Client
			all = append(all, spec)
		}
	}
	return all
}

// forgetAside removes the file putaside when this server is a member of an ensemble again.
func (s *Server) forgetAside() {
	if m := s.replica.Zab().Membership(); s.asideForgotten || m.Since == 0 || !s.replica.Serving() {
		return
	}
	s.asideForgotten = true
	_ = s.cfg.FS.Remove(path.Join(s.cfg.DataDir, asideName)) // usually it does not exist
}

// forgetNewEnsemble removes the file newensemble when the new ensemble exists.
func (s *Server) forgetNewEnsemble() {
	if !s.newEnsemble || s.replica.Zab().Founding() || !s.replica.Serving() {
		return
	}
	s.newEnsemble = false
	if err := s.cfg.FS.Remove(path.Join(s.cfg.DataDir, newEnsembleName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.logger.Error("remove the file "+newEnsembleName+" by hand, or the next start begins another ensemble", "err", err)
	}
}

// putAside stops the server because its data are not those of the ensemble. The files are moved when the log is
// closed.
func (s *Server) putAside(why string) {
	s.logger.Error("the data of this server are not those of its ensemble: they are put aside, and it learns everything from the leader", "why", why)
	s.aside = true
	s.fail(ErrDataAside)
}

// moveAside moves the data to the directory quarantine, after the server has ended.
func (s *Server) moveAside() {
	err := log.ReplaceFile(s.cfg.FS, s.cfg.DataDir, asideName, []byte("see quarantine\n"))
	var moved []string
	if err == nil {
		moved, err = log.PutAside(s.logOptions())
	}
	if err == nil {
		err = s.cfg.FS.Remove(path.Join(s.cfg.DataDir, keptListName))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.logger.Error("the data could not be put aside: move them by hand before the next start", "dataDir", s.cfg.DataDir, "err", err)
		return
	}
	s.logger.Warn("data put aside", "files", moved)
}
