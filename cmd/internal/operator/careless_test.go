package operator

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	seeds   = flag.String("seeds", "1-12", "seeds of the careless operator: 17, or 1-500")
	verbose = flag.Bool("transcript", false, "print the transcripts of passing runs too")
)

// An operator makes random mistakes on two ensembles, and the invariants in oracle_test.go hold.
func TestCarelessOperator(t *testing.T) {
	forSeeds(t, func(l *lab, seed uint64) { newWorld(l, seed).run() })
}

func forSeeds(t *testing.T, run func(*lab, uint64)) {
	first, last := seedRange(t, *seeds)
	if testing.Short() {
		last = min(last, first+2)
	}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			inLab(t, func(l *lab) { run(l, seed) })
		})
	}
}

func seedRange(t *testing.T, text string) (first, last uint64) {
	number := func(text string) uint64 {
		n, err := strconv.ParseUint(text, 10, 64)
		require.NoError(t, err, "-seeds")
		return n
	}
	from, to, ok := strings.Cut(text, "-")
	if !ok {
		to = from
	}
	return number(from), number(to)
}

// steps is how many times per run the operator acts before the invariants are checked.
const steps = 6

// world is one run: a production and a staging ensemble on one network.
type world struct {
	*lab
	seed      uint64
	rand      *rand.Rand
	ensembles []*ensemble
	machines  group
	sharedIDs bool // both ensembles number their servers from 1
	writes    int
	backups   []backup
}

func emptyWorld(l *lab, seed uint64) *world {
	l.quickParser = true
	return &world{lab: l, seed: seed, rand: rand.New(rand.NewPCG(seed, 0))}
}

func newWorld(l *lab, seed uint64) *world {
	w := emptyWorld(l, seed)
	w.sharedIDs = w.oneIn(3)
	splitLog, firstStagingID := w.oneIn(2), 11
	if w.sharedIDs {
		firstStagingID = 1
	}
	w.addEnsemble("prod", 1, pick(w, []int{1, 3, 3, 3, 3, 3, 5}), splitLog)
	w.addEnsemble("stage", firstStagingID, pick(w, []int{1, 3, 3}), splitLog)
	return w
}

// addEnsemble creates the hosts of an ensemble, with two spares, and their configuration.
func (w *world) addEnsemble(name string, firstID, voters int, splitLog bool) {
	e := &ensemble{name: name, splitLog: splitLog}
	for i := range voters + 2 {
		m := &machine{host: w.addHost(fmt.Sprint(name, i+1), firstID+i), home: e, damaged: true, detached: true}
		m.writeID()
		e.machines = append(e.machines, m)
	}
	e.voters = e.machines[:voters]
	for _, m := range e.machines {
		w.configure(m, zooFile{voters: e.voters})
	}
	w.ensembles, w.machines = append(w.ensembles, e), append(w.machines, e.machines...)
}

func (w *world) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

func pick[S ~[]T, T any](w *world, from S) T { return from[w.rand.IntN(len(from))] }

func (w *world) shuffled(g group) group {
	g = slices.Clone(g)
	w.rand.Shuffle(len(g), func(i, j int) { g[i], g[j] = g[j], g[i] })
	return g
}

// some returns between one and limit machines of g.
func (w *world) some(g group, limit int) group {
	chosen := w.shuffled(g)[:1+w.rand.IntN(max(1, limit))]
	return g.where(chosen.has)
}

func (w *world) run() {
	prod := w.ensembles[0]
	w.bootstrap(prod)
	if w.oneIn(2) {
		w.bootstrap(w.ensembles[1])
	}
	w.takeBackup(prod.voters[0])
	for step := range steps {
		w.notef("== step %d", step+1)
		for range 1 + w.rand.IntN(2) {
			w.blunder()
		}
		w.check()
		if w.oneIn(4) {
			w.cleanUp(prod)
		}
	}
	w.cleanUp(prod)
}

func (w *world) bootstrap(e *ensemble) {
	w.notef("== bootstrap %s", e.name)
	w.startAll(e.voters)
	w.adopt(e, e.voters, nil)
}

// adopt waits for a new history on the given voters, requires it to contain the given znodes, and
// makes it the one that the oracle tracks.
func (w *world) adopt(e *ensemble, voters group, want []string) *view {
	var v *view
	if !await(serveTimeout, func() bool {
		var err error
		if voters.serving() {
			v, err = voters[0].view()
		}
		return v != nil && err == nil
	}) {
		w.checkLoops()
		w.violatef(toolHolds, "%v do not start serving", voters)
	}
	if lost := without(want, v.names); len(lost) > 0 {
		w.violatef(toolHolds, "%v serve without %v", voters, lost)
	}
	for _, m := range e.machines {
		m.damaged, m.detached, m.had = !voters.has(m), !voters.has(m), v.names
	}
	e.writes = v.names
	e.forgetLists()
	return v
}

// cleanUp is the operator coming to their senses: every voter gets the right list and is started.
// If too few disks are left, the disaster procedures of the manual follow.
func (w *world) cleanUp(e *ensemble) {
	w.notef("== clean up %s", e.name)
	for _, m := range e.machines {
		if !e.voters.has(m) {
			m.stop()
		} else if !e.configured(m) || !m.running() {
			m.stop()
			m.writeID()
			w.configure(m, zooFile{voters: e.voters})
			w.start(m)
		}
	}
	w.check()
	if e.intact() != nil {
		return
	}
	w.notef("== rebuild %s", e.name)
	for _, m := range slices.Concat(e.machines, e.voters) { // a voter may be another ensemble's machine
		m.stop()
	}
	survivors := e.voters.where(func(m *machine) bool { return !m.damaged && m.home == e })
	if len(survivors) == 0 || w.oneIn(3) {
		w.restore(e, e.voters)
	} else {
		w.recoverFrom(e, survivors)
	}
	w.check()
}

// recoverFrom rebuilds an ensemble from the servers whose disks are undamaged.
func (w *world) recoverFrom(e *ensemble, survivors group) {
	// The survivors have what the most recent of them was last seen serving.
	want := slices.MaxFunc(survivors, func(a, b *machine) int { return len(a.had) - len(b.had) }).had
	for _, m := range e.voters {
		if !survivors.has(m) {
			w.wipe(m)
		}
		w.configure(m, zooFile{voters: e.voters})
		if !w.recover(m) {
			w.violatef(toolHolds, "quoll recover fails on %v", m)
		}
	}
	w.startAll(e.voters)
	w.adopt(e, e.voters, want)
}

// start starts a server and tells the oracle.
func (w *world) start(m *machine) {
	m.start()
	if m.firstFile < 0 {
		m.firstFile = len(m.files)
	}
	if m.firstFile != len(m.files) {
		m.ran = append(m.ran, m.list)
	}
	w.reckon()
}

func (w *world) reckon() {
	for _, e := range w.ensembles {
		e.reckon()
	}
}

// startAll starts servers in random order, sometimes with long gaps.
func (w *world) startAll(g group) {
	for _, m := range w.shuffled(g) {
		w.start(m)
		time.Sleep(pick(w, []time.Duration{0, 0, 0, 20 * time.Millisecond, 600 * time.Millisecond}))
	}
}
