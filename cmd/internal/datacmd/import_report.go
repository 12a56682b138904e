package datacmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/startup"
	"quoll/internal/data/zkdata"
	"quoll/internal/human"
	"quoll/zab"
)

// importReport describes an import.
type importReport struct {
	Source   string   `json:"source"`
	Snapshot string   `json:"snapshot,omitempty"`
	Logs     int      `json:"logs"`
	Txns     int      `json:"txns"`         // replayed after the snapshot
	Last     string   `json:"last"`         // zxid of ZooKeeper
	Epoch    uint32   `json:"currentEpoch"` // of ZooKeeper
	Voters   string   `json:"voters"`       // "": standalone or unknown
	Digests  int      `json:"digests"`
	Faults   []string `json:"faults"`

	Znodes     int   `json:"znodes"`
	DataBytes  int64 `json:"dataBytes"`
	Ephemerals int   `json:"ephemerals"`
	Containers int   `json:"containers"`
	Expiring   int   `json:"expiring"` // TTL znodes
	Quotas     int   `json:"quotas"`
	Sessions   int   `json:"sessions"`

	MemoryBytes int64 `json:"memoryBytes"` // what counts against the data budget

	LeftOut []string `json:"leftOut"`
	Notes   []string `json:"notes"`

	Directory string   `json:"directory,omitempty"` // "": nothing was written
	Zxid      string   `json:"zxid"`                // the position: the host with the highest one leads
	Myid      string   `json:"myid,omitempty"`      // if it was copied
	Moved     []string `json:"moved,omitempty"`

	files             *zkdata.Files
	found             *zkdata.Report
	droppedSessions   int
	strangeSessions   int
	droppedEphemerals int
	members           bool
	largestPath       string
	largestWrite      int // the size of a setData request for it
	schemes           map[string]int
}

func newImportReport(files *zkdata.Files, found *zkdata.Report, last zkdata.Zxid) *importReport {
	return &importReport{
		Source: files.SnapDir, Snapshot: found.Snapshot, Logs: found.Logs, Txns: found.Txns, Last: last.String(), Digests: found.Digests,
		Faults: []string{}, LeftOut: []string{}, Notes: []string{},
		files: files, found: found, schemes: map[string]int{},
	}
}

// describe completes the report. It only reads the tree.
func (r *importReport) describe(t *zkdata.Tree, origin *startup.Import) {
	r.Zxid = origin.Position().String()
	r.Voters = origin.Voters
	r.Epoch = origin.CurrentEpoch
	r.count(t)
	r.explain()
}

// explain describes the problems found, what was left out, and what will be different.
func (r *importReport) explain() {
	problem := func(format string, args ...any) { r.Faults = append(r.Faults, fmt.Sprintf(format, args...)) }
	leftOut := func(n int, format string, args ...any) {
		if n > 0 {
			r.LeftOut = append(r.LeftOut, fmt.Sprintf(format, args...))
		}
	}
	note := func(format string, args ...any) { r.Notes = append(r.Notes, fmt.Sprintf(format, args...)) }
	f := r.found
	for _, skipped := range f.Skipped {
		problem("a snapshot is corrupt; an older one and the logs replace it: %s", skipped)
	}
	if f.Torn != "" {
		problem("%s ends in the middle of a txn, as when a server is killed; this server never acknowledged that txn", f.Torn)
	}
	if f.Gap != "" {
		problem("txns are missing %s", f.Gap)
	}
	if f.Mismatch != 0 {
		problem("after txn %v the tree does not match ZooKeeper's digest", f.Mismatch)
	}
	leftOut(r.droppedSessions, "%s with %s (--drop-sessions)", human.Count(r.droppedSessions, "session"), human.Count(r.droppedEphemerals, "ephemeral"))
	leftOut(r.strangeSessions, "%s with %s, whose IDs are reserved in Quoll: their clients open new sessions",
		human.Count(r.strangeSessions, "session"), human.Count(r.droppedEphemerals, "ephemeral"))
	leftOut(f.Orphans, "%s of closed sessions, which ZooKeeper also deletes at startup", human.Count(f.Orphans, "ephemeral"))
	if r.members {
		leftOut(1, "the list of servers in %s: Quoll's zoo.cfg defines the new ensemble", cli.ConfigPath)
	}
	if n := len(f.Locked); n > 0 {
		problem("ZooKeeper has lost the ACL of %s, the first being %s: only the superuser can access them until setAcl gives them a new one",
			human.Count(n, "znode"), f.Locked[0])
	}
	if len(r.files.Logs) == 0 {
		note("no log was read: later txns are missing, and ZooKeeper writes a snapshot while it serves, so it may hold only part of the last ones")
	}
	if f.Adopted > 0 {
		note("%s had a TTL in ZooKeeper 3.5.3's encoding, which was converted", human.Count(f.Adopted, "znode"))
	}
	if r.Quotas > 0 {
		note("%s imported; hard limits are enforced if zoo.cfg has enforceQuota=true", human.Count(r.Quotas, "quota"))
	}
	for _, scheme := range slices.Sorted(maps.Keys(r.schemes)) {
		if scheme != zab.SchemeSASL && scheme != zab.SchemeX509 {
			note("Quoll has no provider for the ACL scheme %q, so its entries in %s grant nothing", scheme, human.Count(r.schemes[scheme], "znode"))
			continue
		}
		note("%s may be used by clients that have authenticated with %s: enable it in Quoll, or these clients lose access",
			human.Count(r.schemes[scheme], "znode"), scheme)
	}
}

// findings describes what was read.
func (r *importReport) findings() string {
	var b strings.Builder
	from := "no snapshot"
	if r.Snapshot != "" {
		from = r.Snapshot
	}
	fmt.Fprintf(&b, "read        %s, and %s from %s\n", from, human.Count(r.Txns, "txn"), human.Count(r.Logs, "log"))
	fmt.Fprintf(&b, "last txn    %s, current epoch %d\n", r.Last, r.Epoch)
	fmt.Fprintf(&b, "position    %s; among the hosts of an ensemble, the highest one is the most recent\n", r.Zxid)
	fmt.Fprintf(&b, "voters      %s; hosts can only start together if this line is the same\n", cmp.Or(r.Voters, "standalone, or not in these files"))
	fmt.Fprintf(&b, "found       %s with %d bytes of data: %s, %s, %d with a TTL; %s\n",
		human.Count(r.Znodes, "znode"), r.DataBytes, human.Count(r.Ephemerals, "ephemeral"), human.Count(r.Containers, "container"), r.Expiring, human.Count(r.Sessions, "session"))
	fmt.Fprintf(&b, "memory      %s\n", sizing(r.MemoryBytes))
	switch {
	case r.found.Mismatch != 0:
	case r.Digests > 0:
		fmt.Fprintf(&b, "checked     the tree matched ZooKeeper's digest after %s\n", human.Count(r.Digests, "txn"))
	default:
		b.WriteString("checked     by the files' checksums only; they have no tree digest to compare\n")
	}
	for _, part := range []struct {
		head  string
		lines []string
	}{{"problem", r.Faults}, {"left out", r.LeftOut}, {"note", r.Notes}} {
		for _, line := range part.lines {
			fmt.Fprintf(&b, "%-11s %s\n", part.head, line)
		}
	}
	return b.String()
}

// text is the report for people.
func (r *importReport) text() string {
	var b strings.Builder
	b.WriteString(r.findings())
	if r.Directory == "" {
		b.WriteString("written     nothing (--dry-run)\n")
		return b.String()
	}
	fmt.Fprintf(&b, "written     %s\n", r.Directory)
	if r.Myid != "" {
		fmt.Fprintf(&b, "            with myid %s\n", r.Myid)
	}
	return b.String()
}
