// Package datafiles names the small files stored next to a server's log and snapshots, and parses
// those that several packages read. docs/design/FORMATS.md describes them.
package datafiles

import (
	"encoding/json"
	"strings"

	"quoll/internal/textfile"
	"quoll/zab"
)

// The file names. They are part of the stored data, so none may change.
const (
	// ServerList holds a startup.ListState.
	ServerList = "serverlist"
	// Quarantined says that another voter may hold data that this server lacks, so that it must hear
	// all of them before it starts a history.
	Quarantined = "putaside"
	// LastServers holds a member's last server list, for a configuration that lists none. It is used
	// only to reach the ensemble; the log determines who votes.
	LastServers = "lastservers"
	// NewEnsemble makes the server do at startup what quoll recover does.
	NewEnsemble = "newensemble"
	// Silent, from a quarantine or the operator, says that the server must sync before it votes.
	Silent = "silent"
	// Initialize says that the server may vote with this data, even if there is none.
	Initialize = "initialize"
	// Repairing holds the name and digest of the snapshot chosen by a repair in progress. No server
	// starts while it exists.
	Repairing = "mending"
	// Directories holds a Pairing.
	Directories = "directories"
	// MyID holds the server's ID.
	MyID = "myid"
	// Lock is the file that a running server keeps locked.
	Lock = "LOCK"
	// Committed holds a hint at the last committed transaction.
	Committed = "committed"
	// Watermarks holds the table of zab.Watermarks.
	Watermarks = "watermarks"
	// Imported holds the startup.Import that the data came from, as JSON.
	Imported = "imported"
	// Migration holds a startup.Migration.
	Migration = "migration"
	// DerivedPasswords gives new sessions the passwords that ZooKeeper would derive, so that they
	// survive a move back.
	DerivedPasswords = "derivedpasswords"
	// Purge requests one purge. It holds the number of snapshots to keep.
	Purge = "purge"
	// Checked holds the layout.Reach of a run of an archive.
	Checked = "checked"
)

// SeedPrefix is followed by an epoch in the name of a complete snapshot that is about to replace
// all data. Renaming a file to it is the commit point of startup.Install.
const SeedPrefix = "seed."

// Dir says which directories may hold a file.
type Dir string

// The directories, as the manual names them.
const (
	Data    Dir = "data"
	Log     Dir = "log"
	Both    Dir = "data, log"
	Archive Dir = "archive"
)

// Table has one row per file, in the order in which a new history removes them.
var Table = []struct {
	Name      string
	Dir       Dir
	OfHistory bool // a new history removes it
}{
	{ServerList, Data, true},
	{Quarantined, Data, true},
	{LastServers, Data, true},
	{NewEnsemble, Data, true},
	{Silent, Both, true},
	{Initialize, Both, true},
	{Repairing, Data, true},
	{Directories, Both, true},
	{Watermarks, Log, true},
	{MyID, Data, false},
	{Lock, Both, false},
	{Committed, Data, false},
	{Imported, Data, false},
	{Migration, Data, false},
	{DerivedPasswords, Data, false},
	{Purge, Data, false},
	{Checked, Archive, false},
}

// OfHistory returns the names of the files that a new history removes.
func OfHistory() (names []string) {
	for _, f := range Table {
		if f.OfHistory {
			names = append(names, f.Name)
		}
	}
	return names
}

// ParseMyID parses the first line of the file MyID. Like ZooKeeper, it ignores the others.
func ParseMyID(text []byte) (zab.ServerID, error) {
	decoded, err := textfile.Decode(text)
	if err != nil {
		return 0, err
	}
	line := textfile.Lines(decoded)[0]
	id, err := zab.ParseServerID(strings.TrimSpace(line))
	return id, textfile.Explain(err, line)
}

// Pairing is the content of Directories. A server's snapshots and log belong together, so each
// directory records where the other is and how far the log was durable. If the log is missing,
// different or shorter than that, the server was given the wrong directory or has lost one.
//
// The file may be missing: earlier releases did not write it, and operators may move only some of
// the files.
type Pairing struct {
	Snapshots string `json:"snapshots"`
	Log       string `json:"log"`
	// ID identifies the log. The position is not enough: a server's logs from before and after a
	// disk loss may pass through the same position, or the segment that holds it may have been
	// purged.
	ID uint64 `json:"id,omitempty"`
	// Alone means that no other server has ever voted together with this log's writer, so none
	// relies on its promises.
	Alone bool `json:"alone,omitempty"`
	Position
}

// Position is the end of a durable record or the start of a segment. The log must always contain
// it.
type Position struct {
	Segment uint64 `json:"segment"`
	Offset  int64  `json:"offset"`
	Chain   uint32 `json:"chain"` // CRC of the record
}

// ParsePairing parses the file Directories. It returns nil if the text is malformed, since a server
// can start without the file.
func ParsePairing(text []byte) *Pairing {
	p := new(Pairing)
	if json.Unmarshal(text, p) != nil || p.Log == "" {
		return nil
	}
	return p
}
