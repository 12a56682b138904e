package sim

import (
	"slices"

	"quoll/zab"
)

// rollouts are the ways in which an operator brings a new list of servers to the machines.
var rollouts = [...]string{"one after another", "some are forgotten", "all at once", "one after another"}

// newList has the machines of a new list restarted with it, those that run and those that did not yet (N33). A machine that is not
// in the list keeps its old one: operators do not touch a machine that they give away.
func newList(n *nemesis, a *Act, _ *server) {
	w := n.w
	cfg := zab.EnsembleConfig{}
	for place, id := range slices.DeleteFunc(slices.Clone(w.ensemble.Voters()), w.plan.observes) {
		if a.N>>place&1 == 1 {
			cfg.Voters = append(cfg.Voters, id)
		}
	}
	if len(cfg.Voters) == 0 {
		return
	}
	for i := range w.plan.Observers {
		cfg.Observers = append(cfg.Observers, zab.ServerID(w.plan.Voters+i+1))
	}
	if len(w.checker.Canon()) == 0 {
		return // there is no ensemble yet, and new servers with two lists would found two
	}
	if !slices.ContainsFunc(cfg.Voters, func(id zab.ServerID) bool { return w.server(id).adopted() }) {
		return // new machines whose list has no other servers would rightly found an ensemble of their own
	}
	list, at := listOf(&cfg), int64(0)
	w.cover.Add("new list: " + rollouts[a.Other%len(rollouts)])
	for _, k := range w.rnd.Perm(len(w.servers)) {
		s := w.servers[k]
		if list.Server(s.id) == nil || a.Other == 1 && w.chance(400) {
			continue
		}
		n.later(at, func() {
			s.config.list, s.config.mustJoin = list, !s.adopted()
			s.crash(false)
			s.restart()
		})
		if a.Other != 2 {
			at += a.ForUs
		}
	}
}
