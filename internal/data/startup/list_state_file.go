package startup

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
	"quoll/zab/lineage"
	"quoll/zab/membership"
)

// The file that stores a ListState has four parts, in this order:
//
//	read=HEX, since=HEX  one line each: Voters and VotersBase
//	a membership         BootstrapList
//	#key=value           one line for each other field
//	#then.LINE           the lines of Baseline, if it is known
//
// membership.Parse takes the last two parts for comments. A reader ignores unknown keys, so a new
// one does not prevent a rollback. It must come before Baseline, which extends to the end.
const baselinePrefix = "\n#then."

// Write durably replaces the file in the data directory. It needs no space if nothing has changed.
func (s *ListState) Write(disk vfs.FS, dir string) error {
	text := s.Text()
	if stored, _ := readSmallFile(disk, path.Join(dir, datafiles.ServerList)); string(stored) == text {
		return disk.SyncDir(dir) // the last process may have died just after the rename
	}
	return log.ReplaceFile(disk, dir, datafiles.ServerList, []byte(text))
}

// ReadListState returns the zero ListState if the file is missing or corrupt.
func ReadListState(disk vfs.FS, dir string) ListState {
	text, _ := readSmallFile(disk, path.Join(dir, datafiles.ServerList))
	return parseListState(string(text))
}

// Text returns the content of the file.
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
		text += baselinePrefix + strings.ReplaceAll(string(s.Baseline.Append(nil)), "\n", baselinePrefix)
	}
	return text
}

// parseListState returns the zero ListState unless the first two parts are valid. A malformed value
// in the other parts affects only its own field.
func parseListState(text string) ListState {
	read, rest, _ := strings.Cut(text, "\n")
	since, rest, _ := strings.Cut(rest, "\n")
	voters, err1 := parseHex(strings.TrimPrefix(read, "read="))
	votersBase, err2 := parseHex(strings.TrimPrefix(since, "since="))
	bootstrapList, err3 := membership.Parse([]byte(rest))
	if errors.Join(err1, err2, err3) != nil {
		return ListState{}
	}

	values := parseKeyValues(rest)
	s := ListState{
		Voters:         voters,
		UneditedVoters: values["uneditedvoters"] == "true",
		UneditedList:   values["uneditedlist"] == "true",
		Baseline:       parseBaseline(rest),
		Peers:          values["peers"] == "true",
		Copy:           values["copy"] == "true",
	}
	s.VotersBase, s.BootstrapList = zab.Zxid(votersBase), bootstrapList
	s.KeeperExtensions = values["keeper"] == "true"
	s.Ignored = parseHistoryIDs(values["ignored"])
	s.List, _ = parseHex(values["config"])
	_, _ = fmt.Sscanf(values["forced"], "%x %d", &s.Forced.HistoryID, &s.Forced.Epoch) // usually absent
	if listBase, err := parseHex(values["edit"]); err == nil {
		s.ListBase = zab.Zxid(listBase)
		s.Edited, _ = parseHex(values["edited"])
	} else if s.Baseline != nil { // v0.2.0 wrote neither key
		s.Edited, s.ListBase = s.List, s.Baseline.Version
	}
	return s
}

// parseKeyValues returns the #key=value lines of text, whose first line always belongs to the
// bootstrap list. If a key is repeated, its first value counts.
func parseKeyValues(text string) map[string]string {
	values := map[string]string{}
	for _, line := range strings.Split(text, "\n")[1:] {
		pair, isComment := strings.CutPrefix(line, "#")
		key, value, hasValue := strings.Cut(pair, "=")
		if _, repeated := values[key]; isComment && hasValue && !repeated {
			values[key] = value
		}
	}
	return values
}

// parseBaseline returns nil if text has no baseline, or a malformed one.
func parseBaseline(text string) *membership.List {
	_, lines, found := strings.Cut(text, baselinePrefix)
	if !found {
		return nil
	}
	baseline, _ := membership.Parse([]byte(strings.ReplaceAll(lines, baselinePrefix, "\n")))
	return baseline
}

// parseHistoryIDs skips the fields that are malformed.
func parseHistoryIDs(text string) (ids []lineage.ID) {
	for field := range strings.FieldsSeq(text) {
		if id, err := parseHex(field); err == nil {
			ids = append(ids, lineage.ID(id))
		}
	}
	return ids
}

func parseHex(text string) (uint64, error) { return strconv.ParseUint(text, 16, 64) }
