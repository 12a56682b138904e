package sim

import (
	"fmt"
	"slices"

	"quoll/tree"
	"quoll/zab"
	"quoll/zab/membership"
)

// The lists of servers: what each machine has in its configuration, and which members its log names.

// listOf makes the list of a configuration.
func listOf(cfg *zab.EnsembleConfig) *membership.List {
	l := &membership.List{Groups: cfg.Groups, Weights: cfg.Weights}
	for _, id := range cfg.Voters {
		l.Servers = append(l.Servers, membership.Server{ID: id, Address: fmt.Sprintf("s%d:2888:3888", id)})
	}
	for _, id := range cfg.Observers {
		l.Servers = append(l.Servers, membership.Server{ID: id, Address: fmt.Sprintf("s%d:2888:3888", id), Observer: true})
	}
	return l
}

// membersIn returns the members that a txn sets, if it does.
func membersIn(data []byte) *zab.Ensemble {
	text, ok := tree.MembershipOf(data)
	if !ok {
		return nil
	}
	l, err := membership.Parse(text)
	if err != nil {
		panic(err)
	}
	return ensembleOf(l)
}

func ensembleOf(l *membership.List) *zab.Ensemble {
	e, err := l.Ensemble()
	if err != nil {
		panic(err)
	}
	return e
}

// serverConfig is a machine's configuration.
type serverConfig struct {
	list     *membership.List
	everRead []uint64 // digests of the voters of every list that an edit has given the machine
	mustJoin bool     // it was new when it got the list, and the ensemble was not
	guarded  bool     // db.autocreate=false and quoll.bootstrapWhenAllEmpty=true

	rank        uint8 // see replica.Config
	preferTicks int
}

// guardsBootstrap is as in package startup.
func (s *server) guardsBootstrap() bool {
	isPeer := func(o membership.Server) bool { return !o.Observer && o.ID != s.id }
	return s.config.guarded || (s.w.plan.Guard && slices.ContainsFunc(s.config.list.Servers, isPeer))
}

// members returns the committed membership.
func (w *World) members() *zab.Ensemble { return w.checker.Ensemble() }

// hasQuorum reports whether some of the core can go on alone: whatever membership one of them holds, they are a
// quorum of it. A change that was begun binds whoever has it in its log.
func (w *World) hasQuorum(some zab.Set) bool {
	if !w.members().Quorum(some) {
		return false
	}
	for _, s := range w.servers {
		if w.core.Has(s.id) && !w.checker.Holds(s.subject).Quorum(some) {
			return false
		}
	}
	return true
}

// bootstrapTicks is how long a new server waits for the others in its list before it bootstraps an
// ensemble without them. The founders are all new. A machine that joins later must never bootstrap
// a second ensemble because it cannot reach the first, and a simulated partition can outlast any
// operator's reaction.
func (s *server) bootstrapTicks() int {
	switch founder := int(s.id) <= s.w.plan.Voters+s.w.plan.Observers; {
	case !founder, s.config.mustJoin:
		return 1 << 30
	case s.w.plan.Unvouched:
		return 10
	}
	return 0
}
