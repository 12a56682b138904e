package shell

import (
	"maps"
	"slices"
	"testing/synctest"
	"time"

	"quoll"
	"quoll/transport/admin"
)

// state is what an idle server holds.
type state struct {
	mode admin.Mode
	amounts
}

// measure returns the states of all servers.
func (w *world) measure() []state {
	states := make([]state, len(w.machines))
	if raceDetector {
		return states
	}
	for range 4 {
		time.Sleep(77 * time.Millisecond)
		for i, m := range w.machines {
			if s := stateOf(m.server); states[i].amounts == nil {
				states[i] = s
			} else {
				states[i].least(s.amounts)
			}
		}
	}
	return states
}

// stateOf combines the server's memory with the gauges that it reports.
func stateOf(server *quoll.Server) state {
	status := server.Status()
	synctest.Wait() // nothing runs now
	a := amountsOf(server)
	a["the gauge of outstanding requests"] = status.Outstanding
	a["the gauge of connections"] = int64(status.Connections)
	a["the gauge of watches"] = int64(status.WatchCount)
	a["the gauge of local sessions"] = int64(status.LocalSessions)
	return state{status.Mode, a}
}

// rest checks for leaks: once all sessions have ended, a server must hold no more than it does
// after a restart on the same data.
func (w *world) rest() {
	time.Sleep(2*time.Duration(w.plan.SessionMs)*time.Millisecond + 5*time.Second) // all sessions expire
	if w.plan.Local {
		time.Sleep(longestSession + 5*time.Second) // and so do those that reserve the IDs of local sessions
	}
	used := w.measure()
	for _, m := range w.machines {
		m.shutDown()
	}
	r := w.random()
	for _, m := range w.machines {
		m.checkReserve()
		m.keepOne(r)
		m.start()
	}
	if !w.awaitServing("after a full restart") || !w.converge() {
		return
	}
	time.Sleep(time.Second)
	fresh := w.measure()
	for i, u := range used {
		w.compare(i, u, slices.DeleteFunc(slices.Clone(fresh), func(f state) bool { return f.mode != u.mode }))
	}
}

// compare checks a used server against the restarted servers that have the same role.
func (w *world) compare(server int, used state, fresh []state) {
	if len(fresh) == 0 {
		return
	}
	fields := maps.Clone(used.amounts)
	for _, f := range fresh {
		maps.Copy(fields, f.amounts)
	}
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		same := func(f state) bool { return f.amounts[field] == used.amounts[field] }
		if !slices.ContainsFunc(fresh, same) {
			w.fail("REST", "idle server %d (%s) holds %d in %s, a restarted one %d: fix the leak, or tag a bounded cache `rest:\"kept\"`",
				server+1, used.mode, used.amounts[field], field, fresh[0].amounts[field])
		}
	}
}
