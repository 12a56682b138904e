package startup

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"sync/atomic"

	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// Migration records which system may run on a host that package migrate has moved. Writing it is
// the commit point of a move in either direction.
type Migration struct {
	// Serves is true if ZooKeeper is sealed and Quoll may start. Otherwise Quoll is sealed, and
	// ZooKeeper's files are the host's data.
	Serves bool `json:"serves"`
	// Voters are those with which the host last moved; see VotersOf.
	Voters string `json:"voters"`
	// From is the dataDir of the ZooKeeper that the host moves from and back to.
	From string `json:"from"`
	// Files is the name under which ZooKeeper's version-2 directories are kept while it is sealed.
	Files string `json:"files"`
	// Converted is what the last move wrote for the system that may run. It is nil unless that was
	// a conversion of the other system's files, to which the host can therefore return.
	Converted *Conversion `json:"converted,omitempty"`
	// First is true if no Quoll server had joined a leader on this host before the last move.
	First bool `json:"first,omitempty"`
}

// Conversion identifies converted data, in the numbers of the system that it was written for.
type Conversion struct {
	Zxid          zab.Zxid `json:"zxid"`
	CurrentEpoch  uint32   `json:"currentEpoch"`
	AcceptedEpoch uint32   `json:"acceptedEpoch"`
}

// ReadMigration returns nil if the host has never moved.
func ReadMigration(disk vfs.FS, dir string) (*Migration, error) {
	name := path.Join(dir, datafiles.Migration)
	text, err := readSmallFile(disk, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	m := &Migration{}
	if json.Unmarshal(text, m) != nil || m.Files == "" || m.Files != path.Base(m.Files) {
		return nil, fmt.Errorf("%s is corrupt, so it is unknown whether ZooKeeper or Quoll may run on this host: "+
			"stop both, move the Quoll data away, and run `quoll migrate in` again", name)
	}
	return m, nil
}

// Write durably replaces the record.
func (m *Migration) Write(disk vfs.FS, dir string) error {
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	return log.ReplaceFile(disk, dir, datafiles.Migration, append(text, '\n'))
}

// forgetConversion records that the data is being replaced, so it no longer equals the other system's.
func forgetConversion(o log.Options) error {
	m, err := ReadMigration(o.FS, o.SnapDir)
	if m == nil || m.Converted == nil {
		return err
	}
	m.Converted = nil
	return m.Write(o.FS, o.SnapDir)
}

// errSealed means that ZooKeeper's files are the host's data.
var errSealed = errors.New("sealed")

// checkMigration returns an error if this server must not start because ZooKeeper may be running
// instead, on this host or on a quorum of the others.
func checkMigration(o *Options) error {
	dir := o.Log.SnapDir
	switch m, err := ReadMigration(o.Log.FS, dir); {
	case m == nil:
		return err
	case !m.Serves:
		return fmt.Errorf("%s is %w, because this host has moved back to ZooKeeper or its move to Quoll is incomplete: "+
			"stop ZooKeeper and run `quoll migrate in`, or run `quoll migrate out` and start ZooKeeper", dir, errSealed)
	case m.Converted != nil && o.Members != nil && !SameVoters(m.Voters, VotersIn(o.Members.Append(nil))) && endsAt(o.Log, m.Converted.Zxid):
		return fmt.Errorf("the data in %s comes from a ZooKeeper with the voters %q, but the configuration has %q: "+
			"use ZooKeeper's server, group and weight lines until this server has joined, or both systems could have a quorum",
			dir, cmp.Or(m.Voters, "standalone"), cmp.Or(VotersIn(o.Members.Append(nil)), "standalone"))
	}
	return nil
}

// WatchPasswords returns a function that reports whether the file derivedpasswords still exists, so
// that removing it takes effect without a restart. It is nil if there is no such file, and safe for
// concurrent use.
func WatchPasswords(disk vfs.FS, dir string, logger *slog.Logger) func() bool {
	name := path.Join(dir, datafiles.DerivedPasswords)
	if _, err := disk.Stat(name); err != nil {
		return nil
	}
	logger.Warn("session passwords are as guessable as ZooKeeper's, so that sessions survive `quoll migrate out`; "+
		"run `quoll migrate finish` once you no longer need the way back", "dataDir", dir)
	var finished atomic.Bool
	return func() bool {
		if finished.Load() {
			return false
		}
		_, err := disk.Stat(name)
		switch {
		case err == nil || finished.Swap(true):
		case errors.Is(err, fs.ErrNotExist):
			logger.Info("the migration is finished: new sessions get random passwords")
		default:
			logger.Warn("new sessions get random passwords, and will not survive `quoll migrate out`", "why", err)
		}
		return err == nil
	}
}

// JustMigrated reports whether the data is exactly what this host converted from ZooKeeper's files.
func (d *Data) JustMigrated(o log.Options) bool {
	st := &d.Recovery.State
	if st.Snapshot == 0 || len(st.Tail) > 0 {
		return false
	}
	m, _ := ReadMigration(o.FS, o.SnapDir) // Open has checked it
	return m != nil && m.Converted != nil && m.Converted.Zxid == st.Snapshot
}

// FirstConversion reports whether the newest snapshot is the conversion with which this host first
// came to Quoll.
func (d *Data) FirstConversion(o log.Options) bool {
	m, _ := ReadMigration(o.FS, o.SnapDir)
	return m != nil && m.First && m.Converted != nil && m.Converted.Zxid == d.Recovery.State.Snapshot
}
