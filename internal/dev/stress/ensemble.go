//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"quoll/internal/freeport"
	"quoll/jepsen/network"
	"quoll/transport/wire"
)

// ensemble is a round with five servers, whose connections to each other pass through proxies.
type ensemble struct {
	*round
	servers [voters + observers]server
	links   links

	ledger   *dataset
	writing  sync.RWMutex // held by each writer for a write, and by a herd to keep them all out
	roots    int          // how many datasets have been begun
	obsolete []string     // the subtrees to delete before the next
}

// step is a fault or a herd.
type step struct {
	name string // in the tally, which counts it only if it has had an effect
	play func(ctx context.Context, random *rand.Rand) error
}

// runEnsemble plays a round for its planned length, and then until everything that is required has
// happened.
func runEnsemble(ctx context.Context, base *round) error {
	ports, release, err := freeport.Take(4)
	if err != nil {
		return err
	}
	defer release()
	random := rand.New(rand.NewPCG(base.seed, 1))
	r := &ensemble{round: base}
	r.links = links{Proxies: network.NewProxies(len(r.servers)), tally: &r.tally, random: fork(random)}
	defer r.close()
	err = r.configure(memberPorts{
		client:  ports[0],
		channel: map[channel]int{leaderChannel: ports[1], electionChannel: ports[2], relayChannel: ports[3]},
	})
	if err == nil {
		err = r.prepare(ctx, random)
	}
	if err != nil {
		return err
	}

	playing, stop := context.WithCancel(ctx)
	defer stop()
	var actors sync.WaitGroup
	r.startLoad(playing, random, &actors)
	r.report(r.playSteps(playing, random))
	stop()
	actors.Wait()

	if ctx.Err() != nil {
		return errors.Join(context.Cause(ctx), r.crashes())
	}
	return r.finish(ctx)
}

// each calls f for one server after another, until it fails.
func (r *ensemble) each(f func(*server) error) error {
	for i := range r.servers {
		if err := f(&r.servers[i]); err != nil {
			return blame(i, err)
		}
	}
	return nil
}

// blame adds to an error the server that has caused it.
func blame(server int, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("server %d: %w", server+1, err)
}

func (r *ensemble) crashes() error { return r.each((*server).crashed) }

// settle waits until a write has succeeded through every server.
func (r *ensemble) settle(ctx context.Context) error {
	return r.each(func(s *server) error { return s.checkAlive(ctx) })
}

// prepare starts the servers, and creates the ledger.
func (r *ensemble) prepare(ctx context.Context, random *rand.Rand) error {
	err := r.each(func(s *server) error { return s.start(random.Uint64()) })
	if err == nil {
		err = r.settle(ctx)
	}
	if err != nil {
		return err
	}
	return persist(ctx, "not stored the ledger", func() error {
		return r.withSession(ctx, 0, func(c *conn) error {
			root, err := r.newRoot(c)
			if err != nil {
				return err
			}
			r.ledger = newLedger(root)
			err = r.ledger.create(c)
			if err == nil {
				r.obsolete = nil // it is the only one
			}
			return err
		})
	})
}

// newRoot deletes the obsolete datasets, and creates the root of the next. Each has its own,
// because a request from a broken connection may still be in flight.
func (r *ensemble) newRoot(c *conn) (string, error) {
	for ; len(r.obsolete) > 0; r.obsolete = r.obsolete[1:] {
		if err := c.expect(wire.OpRemoveRecursive, removeRecursiveBody(r.obsolete[0]), nil); err != nil {
			return "", err
		}
	}
	r.roots++
	root := fmt.Sprint("/", r.roots)
	r.obsolete = append(r.obsolete, root)
	return root, multi(c, create(root, nil))
}

// required returns what a round with these steps must do. Otherwise it has not tested enough.
func required(steps []step) []string {
	names := []string{valuesChecked, listsChecked, largeMultiReads, writes, listChanges}
	for _, c := range channels {
		names = append(names, c.label())
	}
	for _, s := range steps {
		names = append(names, s.name)
	}
	return names
}

// playSteps plays all steps in a random order, again and again. After the planned end, it skips
// those that have had an effect, unless only something else is missing.
func (r *ensemble) playSteps(ctx context.Context, random *rand.Rand) error {
	steps, end := slices.Concat(r.faults(), r.herds()), time.Now().Add(r.length)
	for ctx.Err() == nil {
		for _, i := range random.Perm(len(steps)) {
			s, choices := steps[i], fork(random)
			missing := r.tally.missing(required(steps))
			if done, err := finished(end, missing); done || err != nil {
				return err
			}
			isMissing := func(s step) bool { return slices.Contains(missing, s.name) }
			if time.Now().After(end) && !isMissing(s) && slices.ContainsFunc(steps, isMissing) {
				continue
			}

			err := s.play(ctx, choices)
			if tolerated(err) {
				err = r.settle(ctx)
			}
			if err != nil {
				return fmt.Errorf("at the step for %s: %w", s.name, err)
			}
		}
	}
	return nil
}

// finish reads the whole ledger from every server, and stops them.
func (r *ensemble) finish(ctx context.Context) error {
	for i := range r.servers {
		err := persist(ctx, "not served the ledger", func() error {
			return r.withSession(ctx, i, r.ledger.readAll)
		})
		if err != nil {
			return errors.Join(err, r.crashes())
		}
	}
	return r.each(func(s *server) error {
		log, err := s.stop()
		r.tally.add("overflows into the log", strings.Count(log, "fed from the log"))
		return err
	})
}

// close ends the servers together, so that their stacks show one moment, and then the proxies.
func (r *ensemble) close() {
	var closing sync.WaitGroup
	for i := range r.servers {
		closing.Go(r.servers[i].close)
	}
	closing.Wait()
	_ = r.links.Close() // the round has its result already
}
