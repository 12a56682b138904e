package log_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

var update = flag.Bool("update", false, "rewrite testdata/starts.txt")

const (
	startsFile   = "testdata/starts.txt"
	startsLegend = `# What Open does with each disk. Rewrite with: go test ./log -run TestEveryStart -update
#
# A row names a diskState, and gives the number of the outcome for each way to start. The columns
# count through these, the last one fastest: initialize (absent, present); silent (no, as a file,
# as an option); Alone (false, true); Autocreate (false, true). The outcomes follow the rows.

`
	thisServer, otherServer        zab.ServerID = 3, 4
	storedID, unrelatedID, freshID              = 7, 8, 9 // of logs
)

// diskState describes what a start finds. "-" stands for an absent file.
type diskState struct {
	logDir    string // the snapshot directory is always /snap
	log       string // own, own-silent, other or other-silent
	inLogDir  string // the directories file there: see writePairing
	inSnapDir string
	snapshot  string // valid, corrupt, or gone although the log starts from it
	zookeeper string // the directory with ZooKeeper's data, or abandoned for /snap with that marker
	strayLog  bool   // the snapshot directory has a segment
}

// product calls f with every choice of one word from each of the lists.
func product(f func(words []string), lists ...string) {
	var choose func(words []string)
	choose = func(words []string) {
		if len(words) == len(lists) {
			f(words)
			return
		}
		for word := range strings.FieldsSeq(lists[len(words)]) {
			choose(append(words, word))
		}
	}
	choose(nil)
}

func diskStates() (states []diskState) {
	add := func(w []string) {
		s := diskState{w[0], w[1], w[2], w[3], w[4], w[5], w[6] == "stray"}
		if s.logDir != "/snap" || (s.inLogDir == "-" && s.zookeeper != "/log" && !s.strayLog) {
			states = append(states, s)
		}
	}
	const withoutLog, withLog = "- current moved", "- current ahead other-id no-id alone"
	product(add, "/log /snap", "-", withoutLog, withoutLog, "- valid corrupt", "- /log /snap abandoned", "- stray")
	product(add, "/log /snap", "own own-silent other other-silent", withLog, withLog, "- valid gone", "-", "-")
	return states
}

func (s diskState) options(disk vfs.FS) log.Options {
	return log.Options{FS: disk, Dir: s.logDir, SnapDir: "/snap", Server: thisServer, SegmentBytes: 2048, NewID: freshID}
}

// build returns a disk in this state. snapshots holds one valid snapshot file by its path.
func (s diskState) build(t *testing.T, snapshots map[string]string) *vfs.Mem {
	disk := vfs.NewMem()
	require.NoError(t, disk.MkdirAll(s.logDir))
	for name, content := range snapshots {
		require.NoError(t, disk.MkdirAll(path.Dir(name)))
		if s.snapshot == "corrupt" {
			content = content[:len(content)-1]
		}
		if s.snapshot != "-" {
			putFile(t, disk, name, content)
		}
	}
	current := datafiles.Pairing{Snapshots: "/snap", Log: s.logDir, ID: storedID, Segment: 1}
	if s.log != "-" {
		current.Position = s.writeLog(t, disk)
	}
	if s.snapshot == "gone" {
		for name := range snapshots {
			require.NoError(t, disk.Remove(name))
		}
	}
	writePairing(t, disk, s.logDir, s.inLogDir, current)
	writePairing(t, disk, "/snap", s.inSnapDir, current)

	if s.zookeeper == "abandoned" {
		putFile(t, disk, "/snap/"+datafiles.Quarantined, "")
		s.zookeeper = "/snap"
	}
	if s.zookeeper != "-" {
		putFile(t, disk, s.zookeeper+"/version-2.sealed.1", "")
	}
	if s.strayLog {
		putFile(t, disk, "/snap/log.0000000001", "")
	}
	return disk
}

// writeLog writes a log with one record and no directories file, and returns its end.
func (s diskState) writeLog(t *testing.T, disk vfs.FS) datafiles.Position {
	opts := s.options(disk)
	if strings.HasPrefix(s.log, "other") {
		opts.Server = otherServer
	}
	opts.Silent = strings.HasSuffix(s.log, "silent")
	if !opts.Silent {
		putFile(t, disk, "/snap/"+datafiles.Initialize, "")
	}
	l, _, err := log.Open(opts)
	require.NoError(t, err)
	require.NoError(t, l.Append([]zab.Record{accepted(2)}))
	require.NoError(t, l.Close())
	end := datafiles.ParsePairing([]byte(filesOn(t, disk)["/snap/"+datafiles.Directories])).Position
	for _, dir := range slices.Compact([]string{s.logDir, "/snap"}) {
		require.NoError(t, disk.Remove(path.Join(dir, datafiles.Directories)))
	}
	return end
}

// writePairing writes a variant of the directories file p.
func writePairing(t *testing.T, disk vfs.FS, dir, variant string, p datafiles.Pairing) {
	switch variant {
	case "-":
		return
	case "moved":
		p.Log = "/former" + dir
	case "ahead":
		p.Segment++
	case "other-id":
		p.ID = unrelatedID
	case "no-id":
		p.ID = 0
	case "alone":
		p.Alone = true
	}
	text, err := json.MarshalIndent(p, "", "  ")
	require.NoError(t, err)
	putFile(t, disk, path.Join(dir, datafiles.Directories), string(text)+"\n")
}

func putFile(t *testing.T, disk vfs.FS, name, content string) {
	f, err := disk.Create(name)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte(content), 0)
	require.NoError(t, errors.Join(err, f.Close()))
}

// filesOn returns the content of every file except the locks, by path.
func filesOn(t *testing.T, disk vfs.FS) map[string]string {
	files := map[string]string{}
	for name := range strings.FieldsSeq(fmt.Sprint(disk)) {
		if path.Base(name) == datafiles.Lock {
			continue
		}
		f, err := disk.Open(name)
		require.NoError(t, err)
		size, err := f.Size()
		require.NoError(t, err)
		content := make([]byte, size)
		_, err = io.ReadFull(io.NewSectionReader(f, 0, size), content)
		require.NoError(t, errors.Join(err, f.Close()))
		files[name] = string(content)
	}
	return files
}

// outcomes opens a copy of the disk in every way, in the order of startsLegend.
func (s diskState) outcomes(t *testing.T, snapshots map[string]string) (all []string) {
	original := s.build(t, snapshots)
	product(func(w []string) {
		disk := original.Kill()
		opts := s.options(disk)
		if w[0] == "initialize" {
			putFile(t, disk, "/snap/"+datafiles.Initialize, "")
		}
		if w[1] == "file" {
			putFile(t, disk, path.Join(s.logDir, datafiles.Silent), "")
		}
		opts.Silent, opts.Alone, opts.Autocreate = w[1] == "option", w[2] == "alone", w[3] == "autocreate"
		all = append(all, outcomeOf(t, opts))
	}, "- initialize", "- file option", "- alone", "- autocreate")
	return all
}

// outcomeOf describes what Open returns, and how it changes the files.
func outcomeOf(t *testing.T, opts log.Options) string {
	before := filesOn(t, opts.FS)
	l, r, err := log.Open(opts)
	after := filesOn(t, opts.FS)
	var text string
	if err != nil {
		var refusal *log.CorruptError
		require.ErrorAs(t, err, &refusal)
		text = fmt.Sprintf("damaged=%t %v", refusal.Damaged(), err)
	} else {
		text = fmt.Sprintf("new=%t from=%d restored=%v accepted=%d silent=%t wiped=%t",
			r.New, r.From, r.Restored, r.State.AcceptedEpoch, r.State.Silent, r.State.MaybeWiped)
		require.NoError(t, l.Close())
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, kept := after[name]; !kept {
			text += " -" + name
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if old, existed := before[name]; !existed || old != after[name] {
			text += fmt.Sprintf(" +%s:%08x", name, crc32.ChecksumIEEE([]byte(after[name])))
		}
	}
	return text
}

// oneSnapshot returns a valid snapshot file by its path.
func oneSnapshot(t *testing.T) map[string]string {
	opts := diskState{logDir: "/log"}.options(vfs.NewMem())
	l, _, err := log.Open(opts)
	require.NoError(t, err)
	require.NoError(t, l.Append([]zab.Record{accepted(1), current(1), txn(zx(1, 1))}))
	require.NoError(t, l.Sync())
	require.NoError(t, l.CreateSnapshot(zx(1, 1), writeState(zx(1, 1))))
	require.NoError(t, l.Close())
	files := filesOn(t, opts.FS)
	maps.DeleteFunc(files, func(name, _ string) bool { return !strings.HasPrefix(name, "/snap/snapshot.") })
	require.Len(t, files, 1)
	return files
}

// TestEveryStart compares the result, the error and the files of Open with the recorded ones, for
// every combination of what decides whether a log is created, continued, adopted or refused.
func TestEveryStart(t *testing.T) {
	snapshots := oneSnapshot(t)
	var got strings.Builder
	got.WriteString(startsLegend)
	var distinct []string
	for _, s := range diskStates() {
		outcomes := s.outcomes(t, snapshots)
		fmt.Fprint(&got, s)
		for _, outcome := range outcomes {
			if !slices.Contains(distinct, outcome) {
				distinct = append(distinct, outcome)
			}
			fmt.Fprint(&got, " ", slices.Index(distinct, outcome))
		}
		got.WriteString("\n")
		if s.log != "-" {
			s.zookeeper, s.strayLog = "/snap", s.logDir != "/snap"
			require.Equal(t, outcomes, s.outcomes(t, snapshots), "%v: other data matters only without a log", s)
		}
	}
	for i, outcome := range distinct {
		fmt.Fprintf(&got, "\n%d: %s", i, outcome)
	}
	got.WriteString("\n")

	if *update {
		require.NoError(t, os.WriteFile(startsFile, []byte(got.String()), 0o644))
	}
	want, err := os.ReadFile(startsFile)
	require.NoError(t, err)
	wantLines, gotLines := strings.Split(string(want), "\n"), strings.Split(got.String(), "\n")
	for i := range min(len(wantLines), len(gotLines)) {
		require.Equal(t, wantLines[i], gotLines[i], "%s:%d; rerun with -update and see the diff", startsFile, i+1)
	}
	require.Len(t, gotLines, len(wantLines))
}
