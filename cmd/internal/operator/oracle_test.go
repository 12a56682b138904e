package operator

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// The invariants. The oracle knows only what the operator did and what clients see; it never reads
// a server's files.
const (
	// The voters change only to a list with which a quorum of the current voters was started,
	// not counting a list that a voter first read on a wiped disk.
	keepsVoters = "VOTERS"
	// An acknowledged write is lost only if the disks of a quorum were damaged at the same time, or
	// the operator confirmed a step that warned of data loss.
	keepsData = "DATA"
	// A quorum of voters that run with undamaged disks and the right list serves clients.
	staysAvailable = "AVAILABLE"
	// While that quorum serves, every voter started with the right list and myid rejoins unaided. One
	// whose disk holds another history may stay out instead, if it says why and its advice works.
	rejoins = "REJOIN"
	// Servers that see each other's writes have the same tree.
	replicasEqual = "EQUAL"
	// No server keeps reporting protocol violations, keeps restarting itself or floods its log.
	noLoop = "LOOP"
	// Data that a tool installed on a quorum is what that quorum serves.
	toolHolds = "TOOL"
)

const (
	settleTime   = 700 * time.Millisecond // after each step, even if nothing is expected to happen
	serveTimeout = 15 * time.Second
	maxRepeats   = 8 // of a protocol violation or a restart in one process
)

// machine is a host and what the oracle knows about it.
type machine struct {
	*host
	home *ensemble

	list      group   // the voters in its zoo.cfg
	observers group   // the observers there
	ran       []group // the lists it has run with since its ensemble's voters were last read
	files     []zooFile
	// firstFile is len(files) at its first start after a wipe, and -1 until then. That file is no consent.
	firstFile int

	// damaged: the disk may lack something that this server acknowledged. It is cleared when the
	// server is seen serving its ensemble's latest write.
	damaged bool
	// detached: besides, the disk may no longer say which ensemble it belongs to, or the operator
	// has told it to leave. Such a server may serve another history.
	detached bool
	had      []string // the znodes it last served as a member of its ensemble
	lineage  group    // the machines through which this disk has been copied since it was last in sync
}

// group is a set of machines, in the order of their creation.
type group []*machine

func (g group) where(f func(*machine) bool) group {
	return slices.DeleteFunc(slices.Clone(g), func(m *machine) bool { return !f(m) })
}

// quorum reports whether f holds for a majority of g.
func (g group) quorum(f func(*machine) bool) bool { return 2*len(g.where(f)) > len(g) }

func (g group) has(m *machine) bool { return slices.Contains(g, m) }

func (g group) serving() bool {
	return !slices.ContainsFunc(g, func(m *machine) bool { return !m.serving() })
}

// ensemble is what the oracle expects of one ensemble.
type ensemble struct {
	name     string
	machines group // voters, observers and spares
	voters   group
	writes   []string // acknowledged, and not excused since
	splitLog bool     // dataLogDir is set
}

// agreed returns the other lists with which a quorum of the voters has run. Any of them may have
// become the membership.
func (e *ensemble) agreed() (lists []group) {
	for _, m := range e.voters {
		for _, list := range m.ran {
			ran := func(v *machine) bool { return containsList(v.ran, list) }
			if len(list) > 0 && !slices.Equal(list, e.voters) && e.voters.quorum(ran) {
				lists = append(lists, list)
			}
		}
	}
	return lists
}

func containsList(lists []group, list group) bool {
	return slices.ContainsFunc(lists, func(g group) bool { return slices.Equal(g, list) })
}

// reckon applies the consequences of the operator's last action to the expectations.
func (e *ensemble) reckon() {
	memberships := append(e.agreed(), e.voters)
	foreign := func(m *machine) bool { return m.running() && (m.detached || m.home != e) }
	for range e.machines { // one detached server can complete the quorum that takes the next
		for _, m := range e.machines.where((*machine).running) {
			// A server gives up its data when a quorum of its list or of its membership serves another history.
			lists := append([]group{m.list}, memberships...)
			// One that has lost its data already follows any leader that it finds.
			taken := func(g group) bool { return g.quorum(foreign) || m.damaged && slices.ContainsFunc(g, foreign) }
			if slices.ContainsFunc(lists, taken) || m.damaged && slices.ContainsFunc(m.observers, foreign) {
				m.damaged, m.detached = true, true
			}
		}
	}
	for _, voters := range memberships {
		if voters.quorum(func(m *machine) bool { return m.damaged }) {
			e.writes = nil
		}
	}
}

// configured reports whether m was started with the right list and myid.
func (e *ensemble) configured(m *machine) bool {
	return m.process != nil && slices.Equal(m.list, e.voters) && m.read(dataDir+"/myid") == fmt.Sprintln(m.id)
}

// intact returns the voters that must serve because they are an undamaged quorum, or nil.
func (e *ensemble) intact() group {
	sound := func(m *machine) bool { return e.configured(m) && !m.damaged }
	if len(e.agreed()) > 0 || !e.voters.quorum(sound) {
		return nil
	}
	return e.voters.where(sound)
}

// violatef reports a broken invariant. Except for rejoins it ends the run, because the oracle's
// expectations no longer mean anything.
func (w *world) violatef(invariant, format string, args ...any) {
	text := invariant + ": " + fmt.Sprintf(format, args...)
	w.notef("VIOLATION %s", text)
	w.t.Errorf("seed %d: %s", w.seed, text)
	if invariant != rejoins {
		w.t.FailNow()
	}
}

// check lets the servers settle, writes through each one that serves, and checks every invariant.
func (w *world) check() {
	time.Sleep(settleTime)
	for _, e := range w.ensembles {
		w.awaitIntact(e)
	}
	w.checkLoops()
	written, views := w.probe()
	for _, m := range w.machines {
		for _, other := range w.machines {
			if a, b := views[m], views[other]; a != nil && b != nil && a.has(written[other]) && !slices.Equal(a.names, b.names) {
				w.violatef(replicasEqual, "%v and %v serve together, but only one has %v", m, other,
					append(without(a.names, b.names), without(b.names, a.names)...))
			}
		}
	}
	for _, e := range w.ensembles {
		w.checkEnsemble(e, written, views)
	}
}

func (w *world) awaitIntact(e *ensemble) {
	intact := e.intact()
	if intact == nil {
		return
	}
	if !await(serveTimeout, intact.serving) && (!w.undoRecovery(e, intact) || !await(serveTimeout, intact.serving)) {
		w.checkLoops()
		w.violatef(staysAvailable, "%v are an undamaged quorum of %v and do not all serve", intact, e.voters)
	}
	for _, m := range e.voters.where(e.configured) {
		rejoined := func() bool {
			return await(serveTimeout, func() bool { return !m.running() || m.serving() }) && m.running()
		}
		ok := rejoined()
		if !ok && m.detached && m.staysOutOf(e) {
			w.checkLoops()
			w.rejoin(m)
			ok = rejoined()
		}
		if !ok {
			w.checkLoops()
			w.violatef(rejoins, "%v does not rejoin %v", m, intact)
			w.followAdvice(m)
		}
	}
}

func (w *world) rejoin(m *machine) {
	m.stop()
	if _, ok := m.quoll("rejoin", "--yes", m.path(zooCfg)); !ok {
		w.violatef(toolHolds, "quoll rejoin fails on %v", m)
	}
	m.damaged, m.detached, m.lineage = true, true, nil
	w.start(m)
}

// undoRecovery chooses the history of the intact servers if they have started and found it
// superseded, and reports whether they have.
func (w *world) undoRecovery(e *ensemble, intact group) bool {
	superseded := func(m *machine) bool { return strings.Contains(m.process.said(), "history is superseded") }
	if !slices.ContainsFunc(intact, superseded) {
		return false
	}
	recovered := e.voters.where(func(m *machine) bool { return m.detached })
	w.stopServers(e, recovered)
	for _, m := range recovered {
		m.writeID()
		w.configure(m, zooFile{voters: e.voters})
		w.rejoin(m)
	}
	return true
}

var staysOut = regexp.MustCompile(`"no quorum" voters="\[([\d ]+)\]" why=.*hold another history.*to join the other history`)

var inConflict = regexp.MustCompile(
	`fellow voters serve another history|describes another ensemble|has lost committed writes`,
)

// staysOutOf reports whether m has said that its data has another history than e, and how to join e.
func (m *machine) staysOutOf(e *ensemble) bool {
	var ids []string
	for _, v := range e.voters {
		ids = append(ids, fmt.Sprint(v.id))
	}
	said := staysOut.FindStringSubmatch(m.process.said())
	return said != nil && said[1] != strings.Join(ids, " ") || inConflict.MatchString(m.process.said())
}

func (w *world) checkLoops() {
	for _, m := range w.machines.where(func(m *machine) bool { return m.process != nil }) {
		if len(m.process.said()) > maxOutput {
			w.violatef(noLoop, "%v floods its log", m)
		}
		for _, message := range []string{"protocol violation", `msg="server started"`} {
			if n := strings.Count(m.process.said(), message); n > maxRepeats {
				w.violatef(noLoop, "%v logged %s %d times", m, message, n)
			}
		}
	}
}

// probe creates a znode through every server that serves, and then reads from each.
func (w *world) probe() (written map[*machine]string, views map[*machine]*view) {
	written, views = map[*machine]string{}, map[*machine]*view{}
	serving := w.machines.where((*machine).serving)
	for _, m := range serving {
		w.writes++
		if name := fmt.Sprintf("w%03d-%v", w.writes, m); m.create(name) == nil {
			written[m] = name
		}
	}
	for _, m := range serving {
		if v, err := m.view(); err == nil {
			views[m] = v
			w.notef("  %v serves %d znodes, voters %v, wrote %q", m, len(v.names), v.voters(), written[m])
		}
	}
	return written, views
}

func (w *world) checkEnsemble(e *ensemble, written map[*machine]string, views map[*machine]*view) {
	e.reckon()
	if intact := e.intact(); intact != nil && len(intact.where(func(m *machine) bool { return written[m] != "" })) == 0 {
		name := w.retryWrite(intact)
		defer func() { e.writes = append(e.writes, name) }() // the views predate it
	}
	members := e.machines.where(func(m *machine) bool { return !m.detached && views[m] != nil })
	latest := ""
	for _, m := range members.where(func(m *machine) bool { return written[m] != "" }) {
		latest = written[m]
		e.writes = append(e.writes, latest)
	}
	for _, m := range members {
		if lost := without(e.writes, views[m].names); len(lost) > 0 {
			w.violatef(keepsData, "%v serves without the acknowledged writes %v", m, lost)
		}
	}
	if latest == "" {
		return
	}
	w.checkVoters(e, views[members[len(members)-1]])
	for _, m := range e.machines {
		if v := views[m]; v != nil && v.has(latest) {
			m.damaged, m.detached, m.had, m.lineage = false, false, v.names, nil
		}
	}
}

// retryWrite requires a write to succeed soon, and returns it. The probe may have run into an election.
func (w *world) retryWrite(intact group) (name string) {
	if !await(serveTimeout, func() bool {
		w.writes++
		name = fmt.Sprintf("w%03d-%v", w.writes, intact[0])
		return intact[0].create(name) == nil
	}) {
		w.violatef(staysAvailable, "%v are an undamaged quorum and accept no write", intact)
	}
	return name
}

func (w *world) checkVoters(e *ensemble, v *view) {
	voters := w.machines.where(func(m *machine) bool { return slices.Contains(v.voters(), m.name) })
	if len(voters) == 0 { // a sole voter that runs standalone shows no list
		voters = e.voters
	}
	if !slices.Equal(voters, e.voters) && !containsList(e.agreed(), voters) {
		w.violatef(keepsVoters, "the voters changed from %v to %v without the consent of a quorum", e.voters, voters)
	}
	e.voters = voters
	e.forgetLists()
}

// forgetLists starts a new record of the lists with which the servers run.
func (e *ensemble) forgetLists() {
	for _, m := range e.machines {
		if m.ran = nil; m.running() && m.firstFile != len(m.files) {
			m.ran = []group{m.list}
		}
	}
}

// without returns the names in a that are not in b.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool { return slices.Contains(b, name) })
}
