package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quoll/zab"
	"quoll/zab/zabtest"
)

// What a scenario does to the members of the ensemble.

// ensemble reads voters=ABC and observers=D.
func (c *command) ensemble() zab.EnsembleConfig {
	ids := func(key string) (all []zab.ServerID) {
		for _, letter := range c.values[key] {
			all = append(all, zab.ServerID(letter-'A'+1))
		}
		return all
	}
	return zab.EnsembleConfig{Voters: ids("voters"), Observers: ids("observers")}
}

var errStatic = errors.New("an ensemble with quorum sizes cannot change its members")

// list writes a list of servers into configurations. It is read at the next start.
func (p *scenario) list(c *command) error {
	if p.w.plan.commitQuorum > 0 {
		return errStatic
	}
	cfg := c.ensemble()
	if _, err := zab.NewEnsemble(cfg); err != nil {
		return err
	}
	for _, s := range c.servers {
		s.config.list, s.config.mustJoin = listOf(&cfg), !s.hasJoinedEpoch()
		s.subject.Observes = slices.Contains(cfg.Observers, s.id)
	}
	return nil
}

// reconfig asks a server for other members, and does not wait.
func (p *scenario) reconfig(c *command) error {
	if p.w.plan.commitQuorum > 0 {
		return errStatic
	}
	if !c.servers[0].up || !c.servers[0].peer.Serving() {
		return errors.New("expected a server that is serving")
	}
	cfg := c.ensemble()
	c.servers[0].requestMembers(listOf(&cfg))
	return nil
}

// members says by which voters each server goes.
func (p *scenario) members(*command) error {
	letters := func(e *zab.Ensemble) string {
		var b strings.Builder
		for _, id := range e.Voters() {
			b.WriteString(zabtest.Name(id))
		}
		return b.String()
	}
	var all []string
	for _, s := range p.w.servers {
		if !s.up {
			continue
		}
		e := s.peer.Zab().Ensemble()
		text := letters(e)
		if old, next := e.Change(); old != nil {
			text = letters(old) + " and " + letters(next)
		}
		all = append(all, fmt.Sprintf("%s: %s", zabtest.Name(s.id), text))
	}
	p.printf("%s", strings.Join(all, "; "))
	return nil
}
