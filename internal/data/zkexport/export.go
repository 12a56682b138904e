// Package zkexport writes a tree as a version-2 directory, from which Apache ZooKeeper 3.4 to 3.10
// starts. Package zkdata reads such directories, and describes the snapshot format.
//
// Invariants:
//
//   - Nothing is lost silently. Prepare refuses a tree with znodes that the target would delete or
//     ACL entries that it would ignore, unless the Target says how to convert them. It also refuses
//     a tree from which the target cannot start.
//   - A conversion never grants access that the operator did not name.
//   - Zxids are unchanged, and the epochs are such that ZooKeeper's next zxid is higher than any
//     that Quoll can have issued in the epochs given.
package zkexport

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quoll/internal/data/zkdata"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// errUnsupported reports that the target would not preserve a part of the tree.
var errUnsupported = errors.New("ZooKeeper would not preserve this tree")

const (
	// defaultMaxBuffer is ZooKeeper's default for jute.maxbuffer, which also limits what it loads.
	defaultMaxBuffer = 0xfffff
	// maxDepth is the nesting that ZooKeeper's recursive walks survive. With Java's default stack
	// size, they overflow between 2,000 and 4,000 levels.
	maxDepth = 2000
	// maxNamed is how many paths a message lists, and maxNameBytes how much of each.
	maxNamed     = 5
	maxNameBytes = 200
)

// Export is a tree that has been checked against its target. The tree must not change until Write
// has returned.
type Export struct {
	Znodes, Sessions int
	// Expiring lists the sessions that cannot resume, because ZooKeeper derives another password
	// from their IDs.
	Expiring []zab.SessionID
	// Notes tell the operator what was converted, and what ZooKeeper's configuration needs.
	Notes []string

	content *tree.Content
	target  Target
	keys    map[string]int // index in lists, by the ACL as the tree encodes it
	lists   []list
}

// list is a distinct ACL after conversion.
type list struct {
	entries []wire.ACL
	mapped  bool     // host entries were replaced
	ignored []string // entries that grant nothing on the target, as scheme:id
}

// Prepare checks that the target can hold t. It writes nothing.
func Prepare(t *tree.Tree, to Target) (*Export, error) {
	e := &Export{content: t.Content(), target: to, keys: map[string]int{}}
	e.Sessions = len(e.content.Sessions)
	for _, s := range e.content.Sessions {
		// A tree that was read from ZooKeeper's files has no passwords.
		if s.Password != tree.DerivePassword(int64(s.ID)) && s.Password != [16]byte{} {
			e.Expiring = append(e.Expiring, s.ID)
		}
	}
	var containers, ttls, ignored, mapped, large, quotas, deep, deepQuotas paths
	for z := range e.content.Znodes {
		e.Znodes++
		acl := e.intern(z.ACL)
		containers.addIf(to.deletesContainer(z.Owner), z.Path)
		ttls.addIf(to.deletesTTL(z.Owner), z.Path)
		ignored.addIf(len(acl.ignored) > 0, z.Path)
		mapped.addIf(acl.mapped, z.Path)
		quotas.addIf(to.breaksOn(z), z.Path)
		large.addIf(max(len(z.Data), len(z.Path)) > defaultMaxBuffer, z.Path)
		if bytes.Count(z.Path, []byte("/")) == maxDepth+1 { // the top of a subtree that is too deep
			deep.addIf(to.recursesInSnapshots(), z.Path)
			deepQuotas.addIf(walkedForQuotas(t, string(z.Path)), z.Path)
		}
	}
	var refusals []string
	report := func(p paths, allowed bool, what, done, remedy string) {
		switch {
		case p.count == 0:
		case allowed:
			e.Notes = append(e.Notes, fmt.Sprintf("%s (%v) %s", what, p, done))
		default:
			refusals = append(refusals, fmt.Sprintf("%s (%v): %s", what, p, remedy))
		}
	}
	const persistent = "were made persistent, and will not be deleted automatically"
	report(containers, to.MakePersistent, "containers", persistent,
		"ZooKeeper before 3.5.1 deletes them with their children; name a later --zookeeper-version, or add --make-persistent")
	report(ttls, to.MakePersistent, "TTL znodes", persistent,
		"ZooKeeper deletes them unless it is 3.5.4 or later and runs with extendedTypesEnabled; "+
			"add --extended-types if it does, or else --make-persistent")
	report(ignored, to.KeepACLs, "znodes with ACL entries for "+e.ignoredEntries(), "keep those entries, which grant nothing in ZooKeeper",
		"the target lacks that scheme, so those clients would lose access; "+
			"convert host entries with --host-acl HOST=ADDRESS, or accept the loss with --keep-acls")
	report(quotas, false, "malformed quotas", "",
		"ZooKeeper before 3.9.7 does not start, or fails every write below them; correct or delete them in Quoll, "+
			"or name a --zookeeper-version from 3.9.7 on")
	tooDeep := fmt.Sprintf("znodes nested more than %d levels deep", maxDepth)
	report(deep, false, tooDeep, "",
		"ZooKeeper before 3.8.8 or 3.9.7 overflows its stack when it writes a snapshot (CVE-2026-115448); "+
			"delete them in Quoll, or name one of those releases or a later one with --zookeeper-version")
	report(deepQuotas, false, tooDeep+" under a quota", "",
		"ZooKeeper overflows its stack when it loads them; delete them or the quota in Quoll")
	report(mapped, true, "znodes with host ACL entries", "now have ip entries instead", "")
	report(large, true, "znodes of 1 MiB or more", "need a higher jute.maxbuffer in ZooKeeper too, or it will not start", "")
	if len(refusals) > 0 {
		return nil, fmt.Errorf("%w:\n  %s", errUnsupported, strings.Join(refusals, "\n  "))
	}
	return e, nil
}

// walkedForQuotas reports whether ZooKeeper's recursive setup of its quotas reaches path.
func walkedForQuotas(t *tree.Tree, path string) bool {
	dir := "/zookeeper/quota"
	if strings.HasPrefix(path, dir+"/") {
		return true
	}
	for name := range strings.SplitSeq(path[1:], "/") {
		dir += "/" + name
		if _, ok := t.Lookup([]byte(dir)); !ok {
			return false
		}
		if _, ok := t.Lookup([]byte(dir + "/zookeeper_limits")); ok {
			return true
		}
	}
	return false
}

// intern returns the converted form of an encoded ACL.
func (e *Export) intern(raw []byte) *list {
	key, ok := e.keys[string(raw)]
	if !ok {
		key = len(e.lists)
		e.keys[string(raw)] = key
		e.lists = append(e.lists, e.target.convertACL(zkdata.DecodeACL(raw)))
	}
	return &e.lists[key]
}

// ignoredEntries names the ACL entries that grant nothing on the target.
func (e *Export) ignoredEntries() string {
	var all []string
	for _, l := range e.lists {
		all = append(all, l.ignored...)
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return enumerate(all[:min(len(all), maxNamed)], len(all))
}

// paths counts znodes, and remembers the first few.
type paths struct {
	first []string
	count int
}

func (p *paths) addIf(condition bool, path []byte) {
	if !condition {
		return
	}
	p.count++
	if p.count > maxNamed {
		return
	}
	name := string(path)
	if len(name) > maxNameBytes {
		name = strings.ToValidUTF8(name[:maxNameBytes], "") + "..."
	}
	p.first = append(p.first, name)
}

func (p paths) String() string { return enumerate(p.first, p.count) }

// enumerate quotes the first of count names.
func enumerate(first []string, count int) string {
	quoted := make([]string, len(first))
	for i, name := range first {
		quoted[i] = fmt.Sprintf("%q", name)
	}
	text := strings.Join(quoted, ", ")
	if count > len(first) {
		text += fmt.Sprintf(" and %d more", count-len(first))
	}
	return text
}
