package startup

import (
	"cmp"
	"hash/fnv"

	"quoll/config"
	"quoll/replica"
	"quoll/zab"
	"quoll/zab/membership"
)

// ListState is what a server remembers between starts about the server list in its configuration
// and about its ensemble. A list is a desired membership only if it was edited since it was last
// read, so a stale file never reverts a change. list_state_file.go stores it.
type ListState struct {
	replica.HardState

	Voters uint64 // digest of the voters in the list that was read last
	Edited uint64 // digest of the last list that an operator has written

	UneditedVoters, UneditedList bool // see replica.Config

	List uint64 // digest of the whole list that was read last, whoever wrote it
	// Baseline is the membership at the time when the list was read, or nil if not known yet. It shows
	// whether a configured address is newer than one that a client has set since.
	Baseline *membership.List

	Peers bool // the last membership had another voter; this outlives a corrupt log
	Copy  bool // the directory was copied from another server, and has not joined an ensemble since
}

// Start describes a start to ListState.Configure.
type Start struct {
	Written  config.Written // whether the server itself wrote the configured list
	Empty    bool           // the server has no history
	TookOver bool           // the log was last written by another server
}

// Configure records the list in core, and completes core with what the server remembers.
func (s *ListState) Configure(core *replica.Config, start Start) {
	// Another member's state says no more about this server's file than an empty disk does.
	firstSeen := (start.Empty && s.BootstrapList == nil) || (start.TookOver && s.Peers)
	s.recordList(core.Servers, core.Ensemble, start.Written, firstSeen)
	core.HardState = s.HardState
	core.UneditedVoters, core.UneditedList = s.UneditedVoters, s.UneditedList
}

// recordList records which parts of the configured list were edited since the previous start.
// firstSeen means that this server has no record of one.
func (s *ListState) recordList(list *membership.List, voters *zab.Ensemble, written config.Written, firstSeen bool) {
	h := fnv.New64a()
	h.Write(list.Append(nil))
	if s.List != h.Sum64() {
		s.List, s.Baseline = h.Sum64(), nil
	}
	if written.Version != 0 && !written.Changed {
		// The server wrote this list. The operator's last one stays known, in case it comes back.
		s.VotersBase, s.ListBase = replica.NeverDesired, replica.NeverDesired
		return
	}
	// The version makes an edit of a written list new even if it restores the operator's last list.
	if digest := voters.VotersDigest() ^ uint64(written.Version); s.Voters != digest {
		s.Voters = digest
		s.VotersBase = 0
		s.UneditedVoters = firstSeen
	}
	if digest := s.List ^ uint64(written.Version); s.Edited != digest {
		s.Edited = digest
		s.ListBase = 0
		s.UneditedList = firstSeen
	}
}

// Adopt records a membership that has reached the log of the server self. It modifies nothing that
// a copy of s shares.
func (s *ListState) Adopt(l *membership.List, self zab.ServerID) {
	s.Baseline = new(*cmp.Or(s.Baseline, l))
	s.Baseline.HistoryID = l.HistoryID // the first membership may have been a failed bootstrap
	s.Peers = hasPeers(l, self)
}

// RanAlone reports whether the server self last ran without another voter.
func (s *ListState) RanAlone(self zab.ServerID) bool {
	if s.Peers || s.Baseline != nil {
		return !s.Peers
	}
	// A server can acknowledge writes before Baseline is durable, but it stores Voters before it starts.
	sole, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{self}})
	return err == nil && s.Voters == sole.VotersDigest()
}
