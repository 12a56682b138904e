package members

import (
	"log/slog"
	"strings"
	"time"

	"quoll/replica"
	"quoll/zab"
)

// quietTicks is how long, in units of tickTime, a server may be without a leader before it logs
// why, and the shortest interval between two such messages.
const quietTicks = 3

const conflictAdvice = "stop this server and save its data with `quoll backup zoo.cfg FILE` before you restart it; " +
	"then restore that backup on all servers, or give up these writes by emptying dataDir (except myid) and dataLogDir"

// warnings remembers what was logged, so that each condition is logged once.
type warnings struct {
	converted zab.Zxid // see Options

	conflict  bool
	awaits    string
	refused   replica.RefusedChange
	unlisted  zab.ServerID // the last leader that a copy did not dial
	obstacles string
	checkAt   time.Time // when to look at the obstacles next; zero while serving
}

// update logs what has changed. It reads the clock only while the server has no leader.
func (w *warnings) update(r *replica.Replica, logger *slog.Logger, tick time.Duration, now func() time.Time) {
	if awaits := r.Awaits(); awaits != w.awaits {
		if w.awaits = awaits; awaits != "" {
			logger.Warn("some servers are configured with a different server list; the membership stays as it is for now", "waits_for", awaits)
		}
	}
	if refused := r.RefusedChange(); refused != w.refused {
		if w.refused = refused; refused.N > 0 {
			logger.Warn("a client's membership change or leadership transfer was refused; nothing has changed", "why", refused.Why)
		}
	}
	if why := r.Zab().Conflict(); why != "" {
		if !w.conflict {
			logger.Error("the ensemble has lost committed writes that this server holds; it keeps its files and stays out",
				"why", why, "advice", conflictAdvice)
		}
		w.conflict = true
		return
	}
	if r.Serving() {
		w.obstacles, w.checkAt = "", time.Time{}
		return
	}
	at := now()
	if at.Before(w.checkAt) {
		return
	}
	due := !w.checkAt.IsZero()
	w.checkAt = at.Add(quietTicks * tick)
	obstacles := r.Obstacles()
	if !due || obstacles == "" || obstacles == w.obstacles {
		return
	}
	w.obstacles = obstacles
	z := r.Zab()
	logger.Warn("no quorum", "voters", z.Ensemble().Voters(), "why", obstacles, "advice", w.advice(obstacles, z.LastLogged(), z.Silent()))
}

// advice says what to do about a missing quorum.
func (w *warnings) advice(obstacles string, logged zab.Zxid, silent bool) string {
	if logged != 0 && logged == w.converted {
		return "this host has moved from ZooKeeper and waits until a quorum has, which is expected during a migration; " +
			"run `quoll migrate in` and start Quoll on the other hosts, or turn back with `quoll migrate out`"
	}
	advice := "start the missing servers, or correct the server lines, myid, dataDir or dataLogDir"
	if strings.Contains(obstacles, "another history") {
		advice += "; to join the other history instead, stop this server and move everything but myid out of dataDir and dataLogDir, " +
			"which loses the writes that only this server has"
	}
	if logged != 0 || silent {
		advice += "; only if a quorum of these voters is lost for good or can no longer vote, or this server is a clone: stop the remaining " +
			"servers, list only them in zoo.cfg, and run `quoll recover zoo.cfg` on each, which can lose acknowledged writes. " +
			"A recovered ensemble starts when all its voters are running"
	}
	return advice
}
