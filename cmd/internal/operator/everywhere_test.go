package operator

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
)

const (
	// Undoing a mistake that destroyed no file restores service with every earlier write.
	undoHolds = "UNDO"
	// Following doctor ends every outage, with every earlier write that some disk still holds.
	doctorHolds = "DOCTOR"
)

// Configuration management makes one mistake on a majority of the hosts or on all of them, while
// they crash under a writer. No warning excuses a loss here.
func TestCarelessEverywhere(t *testing.T) {
	forSeeds(t, func(l *lab, seed uint64) {
		w := emptyWorld(l, seed)
		w.addEnsemble("prod", 1, pick(w, []int{3, 3, 3, 5}), w.oneIn(2))
		w.blunderEverywhere(w.ensembles[0])
	})
}

func (w *world) blunderEverywhere(e *ensemble) {
	w.bootstrap(e)
	earlier := w.writeMany(e, pick(w, []int{2, 25}))
	w.writeMany(e, 3) // for corrupt to destroy
	time.Sleep(settleTime)
	late := w.crashUnderWriter(e)
	n := len(e.voters)
	victims := w.shuffled(e.voters)[:n/2+1+w.rand.IntN(n-n/2)]
	undo := w.mistakeOn(e, victims)
	w.startAll(e.voters)
	time.Sleep(pick(w, []time.Duration{0, settleTime, 2 * time.Second}))
	if undo != nil || w.oneIn(2) {
		w.crashUnderWriter(e)
	}
	if undo != nil {
		w.notef("== undo")
		undo()
		earlier = append(earlier, late...)
	}
	w.startAll(e.voters)
	if undo != nil {
		w.expectWrites(undoHolds, e.voters, n/2+1, earlier)
	}
	for i := 0; i < n && !await(3*time.Second, e.voters.serving); i++ {
		w.followDoctor(e, earlier)
	}
	w.expectWrites(doctorHolds, e.voters, n, earlier)
	w.checkLoops()
}

// mistakeOn makes one mistake on stopped servers. It returns nil if that has destroyed files.
func (w *world) mistakeOn(e *ensemble, victims group) (undo func()) {
	each := func(g group, f func(*machine)) {
		for _, m := range g {
			f(m)
		}
	}
	allButOne := victims[:min(len(victims), len(e.voters)-1)]
	switch w.rand.IntN(9) {
	case 0:
		each(victims, w.corrupt)
	case 1:
		each(victims, w.corrupt)
		each(victims, func(m *machine) { m.quoll("fsck", "--repair", m.path(zooCfg)) })
	case 2:
		each(allButOne, w.wipe)
	case 3:
		each(allButOne, w.loseLog)
	case 4:
		others := slices.Clone(victims[1:])
		rotate := func() {
			each(others, func(m *machine) { w.exchange(victims[0], m) })
			slices.Reverse(others)
		}
		rotate()
		return rotate
	case 5:
		each(victims, func(m *machine) { w.configure(m, zooFile{voters: group{m}, standalone: w.seed%3 == 0}) })
		return func() { each(victims, func(m *machine) { w.configure(m, zooFile{voters: e.voters}) }) }
	default:
		dirs := []string{dataDir, logDir}
		if e.splitLog {
			dirs = pick(w, [][]string{dirs, {dataDir}, {logDir}})
		}
		each(victims, func(m *machine) { m.unmount(dirs...) })
		return func() { each(victims, func(m *machine) { m.mount(dirs...) }) }
	}
	return nil
}

// exchange attaches each machine's volumes to the other. A script writes myid.
func (w *world) exchange(a, b *machine) {
	w.notef("%v$ exchange the volumes with %v", a, b)
	for _, dir := range []string{dataDir, logDir} {
		require.NoError(w.t, os.Rename(a.path(dir), a.path("spare")))
		require.NoError(w.t, os.Rename(b.path(dir), a.path(dir)))
		require.NoError(w.t, os.Rename(a.path("spare"), b.path(dir)))
	}
	a.writeID()
	b.writeID()
}

// unmount leaves empty mount points. A script writes myid.
func (h *host) unmount(dirs ...string) {
	h.lab.notef("%v$ unmount %v", h, dirs)
	for _, dir := range dirs {
		require.NoError(h.lab.t, os.Rename(h.path(dir), h.path(dir+".volume")))
	}
	h.erase(dirs...)
	h.writeID()
}

func (h *host) mount(dirs ...string) {
	for _, dir := range dirs {
		require.NoError(h.lab.t, os.RemoveAll(h.path(dir)))
		require.NoError(h.lab.t, os.Rename(h.path(dir+".volume"), h.path(dir)))
	}
}

// crash ends the server without what a shutdown would write.
func (h *host) crash() {
	for _, dir := range []string{dataDir, logDir} {
		h.lab.copyDir(h.path(dir+".crashed"), h.path(dir))
	}
	if h.running() {
		h.process.terminate(cli.ErrAbort)
	}
	h.stop()
	for _, dir := range []string{dataDir, logDir} {
		require.NoError(h.lab.t, os.RemoveAll(h.path(dir)))
		require.NoError(h.lab.t, os.Rename(h.path(dir+".crashed"), h.path(dir)))
	}
}

func (w *world) writeMany(e *ensemble, count int) (acked []string) {
	for range count {
		w.retryWrite(e.voters)
		acked = append(acked, fmt.Sprintf("w%03d-%v", w.writes, e.voters[0]))
	}
	return acked
}

// crashUnderWriter crashes the voters one by one, and returns the writes acknowledged meanwhile.
func (w *world) crashUnderWriter(e *ensemble) (acked []string) {
	order := w.shuffled(e.voters)
	var done atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for ; !done.Load(); time.Sleep(10 * time.Millisecond) {
			w.writes++
			if name := fmt.Sprint("late", w.writes); order[len(order)-1].create(name) == nil {
				acked = append(acked, name)
			}
		}
	})
	for _, m := range order {
		time.Sleep(time.Duration(w.rand.IntN(20)) * time.Millisecond)
		m.crash()
	}
	done.Store(true)
	writer.Wait()
	return acked
}

// expectWrites requires that count servers serve, and that all which do have the writes.
func (w *world) expectWrites(invariant string, g group, count int, writes []string) {
	complete := func(m *machine) bool {
		v, err := m.view()
		if lost := without(writes, v.names); err == nil && len(lost) > 0 {
			w.violatef(invariant, "%v serves without %v", m, lost)
		}
		return err == nil
	}
	mustChoose := func(m *machine) bool {
		return invariant == undoHolds && m.process != nil && strings.Contains(m.process.said(), forcedEpoch)
	}
	if !await(serveTimeout, func() bool {
		return len(g.where((*machine).serving).where(complete)) >= count || slices.ContainsFunc(g, mustChoose)
	}) {
		w.violatef(invariant, "fewer than %d of %v serve", count, g)
	}
}

// followDoctor takes the step that doctor's first finding names for files that cannot be brought
// back. Asked to choose, the operator prefers the old data to a tree that began empty.
func (w *world) followDoctor(e *ensemble, earlier []string) {
	var servers []string
	for _, m := range e.voters {
		servers = append(servers, m.name+":2181")
	}
	said, _ := e.voters[0].quoll("doctor", "--json", "--timeout=1s", strings.Join(servers, ","))
	var report struct {
		Findings []struct{ Code, Server, Fact, Remedy string }
	}
	require.NoError(w.t, json.NewDecoder(strings.NewReader(said)).Decode(&report))
	if len(report.Findings) == 0 {
		return
	}
	f := report.Findings[0]
	command, hosts := "rejoin", e.voters
	incomplete := slices.ContainsFunc(hosts.where((*machine).serving), func(m *machine) bool {
		v, err := m.view()
		return err == nil && len(without(earlier, v.names)) > 0
	})
	switch {
	case strings.Contains(f.Fact, forcedEpoch), incomplete && strings.Contains(f.Remedy, "`quoll backup"):
		var all []*host
		for _, m := range hosts {
			all = append(all, m.host)
		}
		w.stopServers(e, hosts)
		w.restoreFrom(all[slices.Index(servers, f.Server)], all)
		w.startAll(hosts)
		return
	case strings.Contains(f.Remedy, "stop all servers, run quoll recover"):
		command = "recover"
	case strings.Contains(f.Remedy, "stop all the others, run `quoll rejoin"):
		hosts = hosts.where((*machine).serving)
	case strings.Contains(f.Remedy, "`quoll rejoin zoo.cfg` here"):
		hosts = hosts.where(func(m *machine) bool { return f.Server == m.name+":2181" })
	default:
		w.violatef(doctorHolds, "no step follows from %q: %s", f.Fact, f.Remedy)
	}
	w.stopServers(e, hosts)
	for _, m := range hosts {
		if _, ok := m.quoll(command, "--yes", m.path(zooCfg)); !ok {
			w.violatef(doctorHolds, "quoll %s fails on %v", command, m)
		}
	}
	w.startAll(hosts)
}
