package zabtest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"quoll/zab"
	"quoll/zab/lineage"
)

// standalone is the list of a server whose configuration names no servers.
const standalone = "standalone"

// membershipFormat is the data of a transaction that sets the membership: the voters, the
// transaction's own zxid, and the identity of the history. The voters are written ABC, or ABC>ABD
// during a change, or (A) on a standalone server.
const membershipFormat = "voters %s since %d:%d id %x"

// setup is what the hosts of an ensemble have in common. It is their zab.MembershipReader.
type setup struct {
	Options
	instantSync bool // every record is durable by the end of its turn

	ensembles   map[string]*zab.Ensemble // by voters, so that equal ensembles are identical
	memberships map[string]zab.Membership
}

// dynamic reports whether the membership is stored in the log.
func (s *setup) dynamic() bool { return s.List != "" }

func (s *setup) allVoters() string {
	var letters []rune
	for i := range s.Voters {
		letters = append(letters, 'A'+rune(i))
	}
	return string(letters)
}

// ensemble returns the membership with these voters and all observers.
func (s *setup) ensemble(voters string) *zab.Ensemble {
	if s.ensembles[voters] == nil {
		s.ensembles[voters] = s.newEnsemble(voters)
	}
	return s.ensembles[voters]
}

func (s *setup) newEnsemble(voters string) *zab.Ensemble {
	if old, next, joint := strings.Cut(voters, ">"); joint {
		return zab.Joint(s.ensemble(old), s.ensemble(next))
	}
	var cfg zab.EnsembleConfig
	for _, letter := range strings.Trim(voters, "()") {
		cfg.Voters = append(cfg.Voters, zab.ServerID(letter-'A'+1))
	}
	if voters[0] != '(' {
		s.addHierarchy(&cfg)
	}
	for i := range s.Observers {
		cfg.Observers = append(cfg.Observers, zab.ServerID(s.Voters+i+1))
	}
	e, err := zab.NewEnsemble(cfg)
	if err != nil {
		panic(err)
	}
	if s.ElectionQuorum != 0 {
		return e.WithQuorumSizes(s.ElectionQuorum, s.CommitQuorum)
	}
	return e
}

// checkVoters returns an error unless voters is a valid list.
func (s *setup) checkVoters(voters string) error {
	if !s.dynamic() {
		return fmt.Errorf("the membership is fixed: add list=%s to the ensemble command", s.allVoters())
	}
	letters := slices.Compact(slices.Sorted(slices.Values([]byte(voters))))
	if voters == "" || voters != string(letters) || strings.Trim(voters, s.allVoters()) != "" {
		return fmt.Errorf("%q is not a list of voters: write some of the letters %s, in order", voters, s.allVoters())
	}
	return s.checkWeight(voters)
}

// votersOf returns the voters of a server's configured list, in the form of membershipFormat.
func votersOf(id zab.ServerID, list string) string {
	if list == standalone {
		return "(" + Name(id) + ")"
	}
	return list
}

func (s *setup) config(id zab.ServerID, list string) zab.Config {
	cfg := zab.Config{
		ID: id, Ensemble: s.ensemble(votersOf(id, list)), ApplyOnCommit: s.ApplyOnCommit,
		InitTicks: s.Init, SyncTicks: s.Sync, PingTicks: s.Ping, MaxCounter: s.MaxCounter, WindowBytes: s.WindowBytes,
	}
	cfg.CatchUpBytes = s.CatchUpBytes
	if s.dynamic() {
		cfg.Memberships, cfg.PacePings = s, true
		cfg.GuardBootstrap, cfg.BootstrapTicks = s.Guarded, s.BootstrapTicks
		cfg.WatermarkTicks = s.WatermarkTicks
	}
	return cfg
}

// InTxn implements zab.MembershipReader.
func (s *setup) InTxn(data []byte) *zab.Membership { return s.Decode(data) }

// Decode implements zab.MembershipReader.
func (s *setup) Decode(text []byte) *zab.Membership {
	if m, ok := s.memberships[string(text)]; ok {
		return new(m)
	}
	return nil
}

func (s *setup) lastMembership(ts []zab.Txn) *zab.Membership {
	for _, t := range slices.Backward(ts) {
		if m := s.InTxn(t.Data); m != nil {
			return m
		}
	}
	return nil
}

func storedVoters(m *zab.Membership) string { return string(bytes.Fields(m.Text)[1]) }

// mayPropose reports whether the host is a leader that accepts writes.
func (h *host) mayPropose() bool {
	p := h.peer
	return p.Role() == zab.Leading && p.Serving() && !p.NeedsBootstrap() && !p.Bootstrapping()
}

// advanceMembership does what package replica does on a leader: it proposes the first membership,
// and completes a change whose first transaction is applied.
func (h *host) advanceMembership(w hostEnv) {
	p := h.peer
	m := p.Membership()
	if !h.setup.dynamic() || p.Role() != zab.Leading || !p.Serving() || m.Since > p.Delivered() {
		return
	}
	if p.NeedsBootstrap() {
		identity := m.HistoryID
		if identity == 0 || lineage.IsToken(identity) {
			identity = lineage.New(identity, []byte(h.running), uint64(p.Epoch())<<8|uint64(h.id)<<4)
		}
		h.proposeMembership(w, votersOf(h.id, h.running), identity)
	} else if _, next := m.Ensemble.Change(); next != nil {
		_, voters, _ := strings.Cut(storedVoters(m), ">")
		h.proposeMembership(w, voters, m.HistoryID)
	}
}

// reconfigure begins a change to these voters, if the host leads, no other change is in progress
// and a quorum of the new voters is in sync.
func (h *host) reconfigure(w hostEnv, voters string) bool {
	var inSync zab.Set
	inSync.Add(h.id)
	for _, l := range h.peer.Learners() {
		if l.Synced {
			inSync.Add(l.Server)
		}
	}
	m := h.peer.Membership()
	if !h.mayPropose() || m.Alone || m.Since > h.peer.Delivered() || !h.setup.ensemble(voters).Quorum(inSync) {
		return false
	}
	h.proposeMembership(w, storedVoters(m)+">"+voters, m.HistoryID)
	return true
}

func (h *host) proposeMembership(w hostEnv, voters string, identity lineage.ID) {
	z := h.peer.NextZxid()
	text := fmt.Appendf(nil, membershipFormat, voters, z.Epoch(), z.Counter(), identity)
	h.setup.memberships[string(text)] = zab.Membership{
		Ensemble: h.setup.ensemble(voters), Since: z, HistoryID: identity, Alone: voters[0] == '(', Text: text,
	}
	h.turn(w, func(p *zab.Peer, out *zab.Actions) { p.Propose(text, out) })
}

// permit returns the most that package replica could allow a guarded server.
func (s *setup) permit() zab.Permit {
	if s.Assisting {
		return zab.AssistingVote
	}
	return zab.BootstrapVote
}
