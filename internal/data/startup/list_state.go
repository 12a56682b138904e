package startup

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"path"
	"strconv"
	"strings"

	"quoll/config"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/replica"
	"quoll/zab"
	"quoll/zab/lineage"
	"quoll/zab/membership"
)

const (
	listStateName = datafiles.ServerList // in the data directory; see ListState
	// awaitAllName, in the data directory, says that another voter may hold data that this server
	// lacks, so that it must hear all of them before it starts a history.
	awaitAllName = datafiles.Quarantined
)

// ListState is what a server remembers between starts about the server list in its configuration and
// about its ensemble. A list is a desired membership only if it was edited since it was last read,
// so a stale file never reverts a change.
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
		s.VotersBase, s.ListBase = replica.NoWish, replica.NoWish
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
	s.Peers = HasPeers(l, self)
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

// thenPrefix starts the lines of ListState.Baseline, which membership.Parse takes for comments.
const thenPrefix = "\n#then."

// Text returns the content of the file. Released servers skip the comment lines before "#config".
func (s *ListState) Text() string {
	text := fmt.Sprintf("read=%x\nsince=%x\n%s\n#edited=%x\n#edit=%x\n#peers=%t\n#copy=%t",
		s.Voters, uint64(s.VotersBase), s.BootstrapList.Append(nil), s.Edited, uint64(s.ListBase), s.Peers, s.Copy)
	if s.Forced.Epoch != 0 {
		text += fmt.Sprintf("\n#forced=%x %d", s.Forced.HistoryID, s.Forced.Epoch)
	}
	if len(s.Ignored) > 0 {
		text += "\n#ignored=" + strings.Trim(fmt.Sprintf("%x", s.Ignored), "[]")
	}
	if s.KeeperExtensions {
		text += "\n#keeper=true"
	}
	text += fmt.Sprintf("\n#uneditedvoters=%t\n#uneditedlist=%t\n#config=%x", s.UneditedVoters, s.UneditedList, s.List)
	if s.Baseline != nil {
		text += thenPrefix + strings.ReplaceAll(string(s.Baseline.Append(nil)), "\n", thenPrefix)
	}
	return text
}

// Write durably replaces the file in the data directory. It needs no space if nothing has changed.
func (s *ListState) Write(disk vfs.FS, dir string) error {
	text := s.Text()
	if stored, _ := readSmallFile(disk, path.Join(dir, listStateName)); string(stored) == text {
		return disk.SyncDir(dir) // the last process may have died just after the rename
	}
	return log.ReplaceFile(disk, dir, listStateName, []byte(text))
}

// ReadListState returns the zero ListState if the file is missing or corrupt.
func ReadListState(disk vfs.FS, dir string) ListState {
	text, _ := readSmallFile(disk, path.Join(dir, listStateName))
	return parseListState(string(text))
}

func parseListState(text string) (s ListState) {
	read, rest, _ := strings.Cut(text, "\n")
	since, rest, _ := strings.Cut(rest, "\n")
	voters, err1 := strconv.ParseUint(strings.TrimPrefix(read, "read="), 16, 64)
	zxid, err2 := strconv.ParseUint(strings.TrimPrefix(since, "since="), 16, 64)
	bootstrapList, err := membership.Parse([]byte(rest))
	if errors.Join(err, err1, err2) != nil {
		return ListState{}
	}
	s = ListState{Voters: voters, HardState: replica.HardState{VotersBase: zab.Zxid(zxid), BootstrapList: bootstrapList}}
	value := func(key string) string {
		_, after, _ := strings.Cut(rest, "\n#"+key+"=")
		line, _, _ := strings.Cut(after, "\n")
		return line
	}
	s.List, _ = strconv.ParseUint(value("config"), 16, 64)
	s.Peers, s.Copy = value("peers") == "true", value("copy") == "true"
	s.KeeperExtensions = value("keeper") == "true"
	_, _ = fmt.Sscanf(value("forced"), "%x %d", &s.Forced.HistoryID, &s.Forced.Epoch) // usually absent
	for field := range strings.FieldsSeq(value("ignored")) {
		if history, err := strconv.ParseUint(field, 16, 64); err == nil {
			s.Ignored = append(s.Ignored, lineage.ID(history))
		}
	}
	s.UneditedVoters, s.UneditedList = value("uneditedvoters") == "true", value("uneditedlist") == "true"
	if _, then, ok := strings.Cut(rest, thenPrefix); ok {
		s.Baseline, _ = membership.Parse([]byte(strings.ReplaceAll(then, thenPrefix, "\n")))
	}
	if edit, err := strconv.ParseUint(value("edit"), 16, 64); err == nil {
		s.ListBase = zab.Zxid(edit)
		s.Edited, _ = strconv.ParseUint(value("edited"), 16, 64)
	} else if s.Baseline != nil { // written by a released server
		s.Edited, s.ListBase = s.List, s.Baseline.Version
	}
	return s
}

// AwaitAllVoters makes the server wait, without a timeout, for all its voters before it starts a
// history. That lasts until it has served in an ensemble.
func AwaitAllVoters(disk vfs.FS, dir string) error {
	return log.ReplaceFile(disk, dir, awaitAllName, []byte("see quarantine\n"))
}

// AwaitsAllVoters reports whether AwaitAllVoters is in effect.
func AwaitsAllVoters(disk vfs.FS, dir string) bool {
	_, err := disk.Stat(path.Join(dir, awaitAllName))
	return err == nil
}

// Joined records that the server has synced with an ensemble.
func Joined(disk vfs.FS, dir string) {
	_ = disk.Remove(path.Join(dir, awaitAllName)) // a leftover only delays a later bootstrap
}
