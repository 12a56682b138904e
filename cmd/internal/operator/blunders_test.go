package operator

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
)

// blunder picks an ensemble, some of its servers and a mistake, and makes that mistake.
func (w *world) blunder() {
	e := w.ensembles[0]
	if w.oneIn(4) {
		e = w.ensembles[1]
	}
	var victims group
	switch w.rand.IntN(6) {
	case 0:
		victims = w.some(e.machines, len(e.machines))
	case 1:
		victims = w.some(e.voters, len(e.voters))
	default:
		victims = w.some(e.voters, len(e.voters)/2)
	}
	pick(w, []func(*ensemble, group){
		w.stopServers, w.stopServers, w.startServers, w.editLists, w.editLists, w.editLists, w.revertLists,
		w.loseDisks, w.loseLogs, w.corruptLogs, w.corruptAcknowledged, w.copyDisks, w.swapDisks, w.cloneToStaging,
		w.repair, w.restore, w.importZooKeeper, w.recoverSome, w.backUp, w.followAllAdvice, w.followAllAdvice,
	})(e, victims)
	w.reckon()
}

// offline stops the victims, does something to each, and usually starts them again.
func (w *world) offline(victims group, f func(*machine)) {
	for _, m := range victims {
		m.stop()
	}
	for _, m := range victims {
		f(m)
	}
	w.reckon()
	if !w.oneIn(6) {
		w.startAll(victims)
	}
}

func (w *world) stopServers(_ *ensemble, victims group) {
	for _, m := range victims {
		m.stop()
	}
}

func (w *world) startServers(e *ensemble, _ group) { w.startAll(w.some(e.voters, len(e.voters))) }

// zooFile is the part of a zoo.cfg that the operator edits.
type zooFile struct {
	voters, observers group
	standalone        bool // standaloneEnabled keeps its default
}

// configure writes the zoo.cfg of a stopped server.
func (w *world) configure(m *machine, f zooFile) {
	if len(m.files) > 0 {
		w.notef("%v$ edit zoo.cfg: voters %v, observers %v, standaloneEnabled=%t", m, f.voters, f.observers, f.standalone)
	}
	lines := []string{
		"dataDir=" + m.path(dataDir), "clientPort=2181", "admin.enableServer=false", "tickTime=200", "initLimit=10", "syncLimit=5",
		"preAllocSize=16", fmt.Sprint("snapCount=", []int{20, 10000}[w.seed%2]), fmt.Sprint("standaloneEnabled=", f.standalone),
	}
	if m.home.splitLog {
		lines = append(lines, "dataLogDir="+m.path(logDir))
	}
	for _, v := range f.voters {
		lines = append(lines, v.serverLine())
	}
	for _, o := range f.observers {
		lines = append(lines, o.serverLine()+":observer")
	}
	m.write(zooCfg, strings.Join(lines, "\n")+"\n")
	m.list, m.observers, m.files = f.voters, f.observers, append(m.files, f)
}

// editLists gives the victims another list of servers, all at once or by rolling restart.
func (w *world) editLists(e *ensemble, victims group) {
	file := w.wrongFile(e, victims)
	edit := func(m *machine) { w.configure(m, file(m)) }
	if w.oneIn(2) {
		w.offline(victims, edit)
		return
	}
	for _, m := range victims {
		w.offline(group{m}, edit)
	}
}

func (w *world) wrongFile(e *ensemble, victims group) func(*machine) zooFile {
	standalone := w.oneIn(2)
	same := func(voters, observers group) func(*machine) zooFile {
		return func(*machine) zooFile { return zooFile{voters, observers, standalone && observers == nil} }
	}
	kind := w.rand.IntN(7)
	switch {
	case kind == 0: // the file is cut off within the list
		return same(e.voters[:w.rand.IntN(len(e.voters))], nil)
	case kind == 1: // a template was rendered with one host
		return func(m *machine) zooFile { return zooFile{voters: group{m}, standalone: standalone} }
	case kind == 2:
		return same(victims, nil)
	case kind == 3:
		return same(e.machines, nil)
	case kind == 4:
		return same(e.voters, e.machines.where(func(m *machine) bool { return !e.voters.has(m) }))
	case kind == 5 && !w.sharedIDs: // the other ensemble's file, with the victims added
		other := w.other(e)
		return same(w.machines.where(func(m *machine) bool { return other.voters.has(m) || victims.has(m) }), nil)
	}
	return same(w.some(e.machines, len(e.machines)), nil)
}

func (w *world) other(e *ensemble) *ensemble { return w.ensembles[1-slices.Index(w.ensembles, e)] }

func (w *world) revertLists(_ *ensemble, victims group) {
	w.offline(victims, func(m *machine) { w.configure(m, pick(w, m.files)) })
}

func (w *world) wipe(m *machine) {
	w.notef("%v$ wipe the disks", m)
	m.erase(dataDir, logDir)
	m.writeID()
	m.damaged, m.detached, m.lineage, m.firstFile = true, true, nil, -1
}

func (w *world) loseDisks(_ *ensemble, victims group) { w.offline(victims, w.wipe) }

func (w *world) segments(m *machine) []string {
	dir := dataDir
	if m.home.splitLog {
		dir = logDir
	}
	names, err := filepath.Glob(m.path(dir + "/log.*"))
	require.NoError(w.t, err)
	return names
}

func (w *world) loseLogs(_ *ensemble, victims group) { w.offline(victims, w.loseLog) }

// loseLog empties the log directory, or deletes the segments if there is only one directory.
func (w *world) loseLog(m *machine) {
	w.notef("%v$ delete the log", m)
	for _, name := range w.segments(m) {
		require.NoError(w.t, os.Remove(name))
	}
	if m.home.splitLog {
		m.erase(logDir)
	}
	m.damaged = true
}

var probeName = regexp.MustCompile(`w\d{3}-`)

// corrupt flips a bit in one of the last three writes of a server's log.
func (w *world) corrupt(m *machine) {
	for _, name := range slices.Backward(w.segments(m)) {
		data, err := os.ReadFile(name)
		require.NoError(w.t, err)
		if found := probeName.FindAllIndex(data, -1); len(found) > 0 {
			at := pick(w, found[max(0, len(found)-6):])[0] // each write has its name in the path and the data
			w.notef("%v$ corrupt %s at %d, in %s", m, name, at, data[at:at+4])
			require.NoError(w.t, os.WriteFile(name, slices.Concat(data[:at], bytes.ToUpper(data[at:at+1]), data[at+1:]), 0o644))
			m.damaged = true
			return
		}
	}
}

func (w *world) corruptLogs(_ *ensemble, victims group) { w.offline(victims, w.corrupt) }

// corruptAcknowledged damages a server that acknowledged writes which only a bare quorum has, and
// starts it together with the servers that missed them.
func (w *world) corruptAcknowledged(e *ensemble, _ group) {
	order := w.shuffled(e.voters)
	lagging, quorum := order[:(len(order)-1)/2], order[(len(order)-1)/2:]
	w.stopServers(e, lagging)
	w.check()
	w.stopServers(e, quorum)
	m := quorum[0]
	pick(w, []func(*machine){w.corrupt, w.corrupt, w.wipe})(m)
	if w.oneIn(2) {
		w.configure(m, zooFile{voters: group{m}, standalone: w.oneIn(2)})
	}
	if w.oneIn(2) {
		m.quoll("fsck", "--repair", m.path(zooCfg))
	}
	w.startAll(append(group{m}, lagging...))
}

// disk is a copy of a machine's directories.
type disk struct {
	dir      string
	from     *machine
	detached bool
	lineage  group
}

func (w *world) snapshotDisk(m *machine) disk {
	dir, err := os.MkdirTemp(w.root, "disk")
	require.NoError(w.t, err)
	w.copyDir(dir+"/data", m.path(dataDir))
	w.copyDir(dir+"/log", m.path(logDir))
	return disk{dir, m, m.detached, append(group{m}, m.lineage...)}
}

// install replaces a stopped server's directories, unless that would roll back its own disk.
func (w *world) install(m *machine, d disk) {
	if d.lineage.has(m) {
		return
	}
	w.notef("%v$ replace the disks with a copy of %v's", m, d.from)
	w.copyDir(m.path(dataDir), d.dir+"/data")
	w.copyDir(m.path(logDir), d.dir+"/log")
	if !w.oneIn(8) {
		m.writeID()
	}
	m.damaged, m.detached, m.lineage = true, d.detached || d.from.home != m.home, d.lineage
	m.firstFile = 0
}

func (w *world) copyDisks(_ *ensemble, victims group) {
	d := w.snapshotDisk(pick(w, pick(w, w.ensembles).voters))
	w.offline(victims, func(m *machine) { w.install(m, d) })
}

func (w *world) swapDisks(_ *ensemble, victims group) {
	a, b := victims[0], pick(w, pick(w, w.ensembles).voters)
	w.stopServers(nil, group{a, b})
	disks := map[*machine]disk{a: w.snapshotDisk(b), b: w.snapshotDisk(a)}
	w.offline(group{a, b}, func(m *machine) { w.install(m, disks[m]) })
}

// cloneToStaging copies production's disks to staging, whose zoo.cfg names no production host.
func (w *world) cloneToStaging(*ensemble, group) {
	prod, stage := w.ensembles[0], w.ensembles[1]
	w.offline(stage.voters, func(m *machine) {
		w.install(m, w.snapshotDisk(prod.voters[slices.Index(stage.voters, m)%len(prod.voters)]))
		w.configure(m, zooFile{voters: stage.voters})
	})
	if w.oneIn(2) {
		w.check()
		w.followAllAdvice(stage, nil)
	}
}

// directories returns the arguments that name a machine's data directory to a tool.
func (w *world) directories(m *machine) []string {
	if m.home.splitLog {
		return []string{m.path(dataDir), "--log-dir", m.path(logDir)}
	}
	return []string{m.path(dataDir)}
}

// repair runs fsck --repair, which is never an excuse for losing a write. Sometimes the server is
// still running.
func (w *world) repair(_ *ensemble, victims group) {
	fsck := func(m *machine) {
		m.quoll(append([]string{"fsck", "--repair"}, pick(w, [][]string{{m.path(zooCfg)}, w.directories(m)})...)...)
	}
	if w.oneIn(4) {
		fsck(victims[0])
		return
	}
	w.offline(victims, func(m *machine) {
		if w.oneIn(2) {
			w.corrupt(m)
		}
		fsck(m)
	})
}

// backup is a backup file and the znodes that its server served when it was taken.
type backup struct {
	file  string
	names []string
}

func (w *world) backUp(_ *ensemble, victims group) { w.takeBackup(victims[0]) }

func (w *world) takeBackup(m *machine) {
	v, err := m.view()
	file := filepath.Join(w.root, fmt.Sprint("backup", len(w.backups)))
	if err != nil {
		return
	}
	if _, ok := m.quoll(slices.Concat([]string{"backup"}, w.directories(m), []string{file})...); ok {
		w.backups = append(w.backups, backup{file, v.names})
	}
}

// restore restores one backup on the victims. If they are a quorum with the right list, they must
// serve exactly that backup, whatever the other servers hold.
func (w *world) restore(e *ensemble, victims group) {
	b := pick(w, w.backups)
	restore := func(m *machine) {
		if _, ok := m.quoll(append([]string{"restore", "--aside", b.file}, w.directories(m)...)...); !ok {
			w.violatef(toolHolds, "quoll restore fails on %v", m)
		}
		m.damaged, m.detached, m.lineage, m.firstFile = true, true, nil, 0
	}
	if !e.voters.quorum(victims.has) {
		w.offline(victims, restore)
		return
	}
	victims = e.voters.where(victims.has)
	w.stopServers(e, victims)
	for _, m := range victims {
		m.writeID()
		w.configure(m, zooFile{voters: e.voters})
		restore(m)
	}
	w.startAll(victims)
	if extra := without(w.adopt(e, victims, b.names).names, b.names); len(extra) > 0 {
		w.violatef(toolHolds, "%v were restored, and serve %v, which the backup lacks", victims, extra)
	}
}

// importZooKeeper imports a ZooKeeper's data, into a wiped directory or over existing data.
func (w *world) importZooKeeper(_ *ensemble, victims group) {
	source, err := filepath.Abs("../../../internal/data/zkdata/testdata/3.9.5-12")
	require.NoError(w.t, err)
	w.offline(victims, func(m *machine) {
		if !w.oneIn(3) {
			w.wipe(m)
		}
		if _, ok := m.quoll("import", source, m.path(dataDir)); ok {
			m.damaged, m.detached, m.firstFile = true, true, 0
		}
	})
}

// warnsOfLoss matches a message that admits that a step can lose data.
var warnsOfLoss = regexp.MustCompile(`(?i)\b(lose|loses|losing|be lost|are lost|data loss|discards?)\b`)

// recover confirms quoll recover. That excuses the server only if the command warned of data loss
// or the server had nothing to lose.
func (w *world) recover(m *machine) bool {
	said, ok := m.quoll("recover", "--yes", m.path(zooCfg))
	if ok {
		m.firstFile = 0
	}
	if ok && warnsOfLoss.MatchString(said) {
		m.damaged, m.detached = true, true
	}
	return ok
}

func (w *world) recoverSome(_ *ensemble, victims group) {
	w.offline(victims, func(m *machine) { w.recover(m) })
}

func (w *world) followAllAdvice(e *ensemble, _ group) {
	for _, m := range e.machines.where(func(m *machine) bool { return m.process != nil && !m.serving() }) {
		w.followAdvice(m)
	}
}

var advice = regexp.MustCompile(`quoll (recover|fsck)|(?:create the file|touch) \S*(silent|initialize|newensemble)`)

// followAdvice takes one of the steps that a server's log names, without reading the conditions
// attached to it. For fsck it goes on to the steps that fsck names.
func (w *world) followAdvice(m *machine) {
	said := m.process.said()
	for range 2 {
		steps := adviceIn(said)
		if len(steps) == 0 {
			return
		}
		step := pick(w, steps)
		w.notef("%v$ follow the advice %q", m, step.name)
		m.stop()
		switch said = ""; step.name {
		case "recover":
			w.recover(m)
		case "fsck":
			said, _ = m.quoll("fsck", "--repair", m.path(zooCfg))
		default:
			m.write(dataDir+"/"+step.name, "")
			if step.warned && step.name != "silent" { // the server may now vote with whatever it has
				m.damaged, m.detached, m.home.writes = true, true, nil
			}
		}
		w.start(m)
	}
}

type advisedStep struct {
	name   string
	warned bool
}

func adviceIn(said string) (steps []advisedStep) {
	for line := range strings.Lines(said) {
		for _, m := range advice.FindAllStringSubmatch(line, -1) {
			steps = append(steps, advisedStep{m[1] + m[2], warnsOfLoss.MatchString(line)})
		}
	}
	return steps
}
