package datacmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/zkdata"
)

// importReport is what an import says of itself.
type importReport struct {
	Source   string   `json:"source"`
	Snapshot string   `json:"snapshot,omitempty"`
	Logs     int      `json:"logs"`
	Txns     int      `json:"txns"` // that the logs have after the snapshot
	Last     string   `json:"last"` // zxid of ZooKeeper
	Digests  int      `json:"digests"`
	Faults   []string `json:"faults"`

	Znodes     int   `json:"znodes"`
	DataBytes  int64 `json:"dataBytes"`
	Ephemerals int   `json:"ephemerals"`
	Containers int   `json:"containers"`
	Expiring   int   `json:"expiring"` // with a time to live
	Quotas     int   `json:"quotas"`
	Sessions   int   `json:"sessions"`

	LeftOut []string `json:"leftOut"`
	Notes   []string `json:"notes"`

	Directory string `json:"directory,omitempty"` // "": nothing was written
	Zxid      string `json:"zxid"`                // with which a server begins
	Myid      string `json:"myid,omitempty"`      // that was copied

	files             *zkdata.Files
	found             *zkdata.Report
	droppedSessions   int
	strangeSessions   int
	droppedEphemerals int
	members           bool
	schemes           map[string]int
}

func newImportReport(files *zkdata.Files, found *zkdata.Report, last zkdata.Zxid) *importReport {
	return &importReport{
		Source: files.SnapDir, Snapshot: found.Snapshot, Logs: found.Logs, Txns: found.Txns, Last: last.String(), Digests: found.Digests,
		Faults: []string{}, LeftOut: []string{}, Notes: []string{},
		files: files, found: found, schemes: map[string]int{},
	}
}

// explain says in words what was found wrong, left out, and will be different.
func (r *importReport) explain() {
	fault := func(format string, args ...any) { r.Faults = append(r.Faults, fmt.Sprintf(format, args...)) }
	leftOut := func(n int, format string, args ...any) {
		if n > 0 {
			r.LeftOut = append(r.LeftOut, fmt.Sprintf(format, args...))
		}
	}
	note := func(format string, args ...any) { r.Notes = append(r.Notes, fmt.Sprintf(format, args...)) }
	f := r.found
	for _, skipped := range f.Skipped {
		fault("a snapshot is not whole, an older one and the logs replace it: %s", skipped)
	}
	if f.Torn != "" {
		fault("%s ends in the middle of a txn, as when a server is killed; nobody was told that it had happened", f.Torn)
	}
	if f.Gap != "" {
		fault("txns are missing %s", f.Gap)
	}
	if f.Mismatch != 0 {
		fault("after txn %v the tree is not what ZooKeeper's digest says", f.Mismatch)
	}
	leftOut(r.droppedSessions, "%s, as told, with %s", count(r.droppedSessions, "session"), count(r.droppedEphemerals, "ephemeral"))
	leftOut(r.strangeSessions, "%s with %s, whose numbers Quoll uses for other things: clients open new ones",
		count(r.strangeSessions, "session"), count(r.droppedEphemerals, "ephemeral"))
	leftOut(f.Orphans, "%s of sessions that have ended: ZooKeeper deletes them when it starts, too", count(f.Orphans, "ephemeral"))
	if r.members {
		leftOut(1, "the list of servers in %s: the ensemble is the one in the zoo.cfg of the new servers", cli.ConfigPath)
	}
	if n := len(f.Locked); n > 0 {
		fault("ZooKeeper has lost the access control list of %s, the first is %s: a super user can use them, and give them another list with setAcl",
			count(n, "znode"), f.Locked[0])
	}
	if f.Adopted > 0 {
		note("%s had a time to live in the form of ZooKeeper 3.5.3: they have it still", count(f.Adopted, "znode"))
	}
	if r.Quotas > 0 {
		note("%s came along; hard limits are enforced if zoo.cfg has enforceQuota=true", count(r.Quotas, "quota"))
	}
	for _, scheme := range slices.Sorted(maps.Keys(r.schemes)) {
		note("%s may be used by clients that have authenticated with %s: Quoll must offer that, or only a super user gets at them",
			count(r.schemes[scheme], "znode"), scheme)
	}
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// text is the report for people.
func (r *importReport) text() string {
	var b strings.Builder
	from := "no snapshot"
	if r.Snapshot != "" {
		from = r.Snapshot
	}
	fmt.Fprintf(&b, "read        %s, and %s from %s\n", from, count(r.Txns, "txn"), count(r.Logs, "log"))
	fmt.Fprintf(&b, "last txn    %s; of several servers, the one with the highest has everything\n", r.Last)
	fmt.Fprintf(&b, "found       %s with %d bytes of data: %s, %s, %d with a time to live; %s\n",
		count(r.Znodes, "znode"), r.DataBytes, count(r.Ephemerals, "ephemeral"), count(r.Containers, "container"), r.Expiring, count(r.Sessions, "session"))
	switch {
	case r.found.Mismatch != 0:
	case r.Digests > 0:
		fmt.Fprintf(&b, "checked     the tree had ZooKeeper's digest after %s\n", count(r.Digests, "txn"))
	default:
		b.WriteString("checked     by the checksums of the files; this ZooKeeper wrote no digest of the tree\n")
	}
	for _, part := range []struct {
		head  string
		lines []string
	}{{"fault", r.Faults}, {"left out", r.LeftOut}, {"note", r.Notes}} {
		for _, line := range part.lines {
			fmt.Fprintf(&b, "%-11s %s\n", part.head, line)
		}
	}
	if r.Directory == "" {
		b.WriteString("written     nothing, as told\n")
		return b.String()
	}
	fmt.Fprintf(&b, "written     %s, for a server that begins behind zxid %s\n", r.Directory, r.Zxid)
	if r.Myid != "" {
		fmt.Fprintf(&b, "            with its number, %s, in the file myid\n", r.Myid)
	}
	return b.String()
}
