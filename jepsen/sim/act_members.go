package sim

import (
	"slices"

	"quoll/zab"
)

// rollouts are the ways in which an operator brings a new list of servers to the machines.
var rollouts = [...]string{"one after another", "some are forgotten", "all at once", "one after another"}

// newList restarts the machines of a new server list with it, whether or not they have run before
// (N33). A machine that the list omits either keeps its old list or gets the new one, and thereby
// consents to leave.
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
	namesData := func() bool { return slices.ContainsFunc(cfg.Voters, w.hasData) }
	if !namesData() {
		return // new machines whose list has no other servers would rightly found an ensemble of their own
	}
	list, at := listOf(&cfg), int64(0)
	w.cover.Add("new list: " + rollouts[a.Other%len(rollouts)])
	for _, k := range w.rnd.Perm(len(w.servers)) {
		s := w.servers[k]
		own := list
		if list.Server(s.id) == nil {
			if s.config.list == nil || !s.hasJoinedEpoch() || w.chance(500) {
				continue
			}
			own = listOf(&zab.EnsembleConfig{Voters: cfg.Voters, Observers: append([]zab.ServerID{s.id}, cfg.Observers...)})
		}
		if a.Other == 1 && w.chance(400) {
			continue
		}
		n.later(at, func() {
			if slices.Contains(cfg.Voters, s.id) && !namesData() {
				return // the list's last disk with data was replaced during the rollout
			}
			s.config.list, s.config.mustJoin = own, !s.hasJoinedEpoch()
			s.subject.Observes = s.subject.Observes || own != list
			if twin := s.w.copies.twin; twin != nil && twin.id == s.id { // the disks may be swapped
				twin.subject.Observes = s.subject.Observes
			}
			s.crash(false)
			s.restart()
		})
		if a.Other != 2 {
			at += a.ForUs
		}
	}
}
