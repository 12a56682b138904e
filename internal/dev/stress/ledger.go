//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"quoll/transport/wire"
)

// What writers count.
const (
	writes      = "writes"
	listChanges = "list changes"
)

const smallValues, largeValues = 40, 8

// newLedger returns the dataset that clients read and write throughout a round. Its lists take the
// server's paths for short and shared lists, for long names, and for many children.
func newLedger(root string) *dataset {
	d := &dataset{lists: []list{
		{root + "/short", 20, 0}, {root + "/shared", 300, 200}, {root + "/long", 450, 700}, {root + "/many", 10_500, 0},
	}}
	for i := range smallValues {
		d.values = append(d.values, value{fmt.Sprint(root, "/small", i), 0, []int{40, 300, 5_000, 70_000}[i%4]})
	}
	for i := range largeValues {
		d.values = append(d.values, value{fmt.Sprint(root, "/large", i), largestValue * 2 / 3, largestValue})
	}
	return d
}

// startLoad starts the ledger's clients: a reader for each server, and writers that roam.
func (r *ensemble) startLoad(ctx context.Context, random *rand.Rand, actors *sync.WaitGroup) {
	start := func(servers []int, pause time.Duration, act func(*reader, *rand.Rand) error) {
		choices := fork(random)
		actors.Go(func() {
			r.repeat(ctx, func(ctx context.Context) error {
				return r.withSession(ctx, oneOf(choices, servers...), func(c *conn) error {
					return r.useLedger(ctx, c, choices, pause, act)
				})
			})
		})
	}

	var all []int
	for i := range r.servers {
		all = append(all, i)
		start([]int{i}, 100*time.Millisecond, readAny)
	}
	small, large := r.ledger.values[:smallValues], r.ledger.values[smallValues:]
	start(all, 20*time.Millisecond, r.writeAny(small))
	start(all, 20*time.Millisecond, r.writeAny(small))
	start(all, 400*time.Millisecond, r.writeAny(large))
	start(all, 300*time.Millisecond, r.changeAnyList)
}

// useLedger calls act with a synced reader, at intervals of up to pause, until the connection ends.
func (r *ensemble) useLedger(
	ctx context.Context, c *conn, random *rand.Rand, pause time.Duration, act func(*reader, *rand.Rand) error,
) error {
	for sleep(ctx, between(random, 0, pause)) {
		synced, err := r.ledger.sync(c)
		if err == nil {
			err = act(synced, random)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func readAny(r *reader, random *rand.Rand) (err error) {
	switch n := random.IntN(60); {
	case n == 0:
		err = r.multiRead()
	case n <= 10:
		_, err = r.readList(oneOf(random, r.lists...))
	default:
		_, err = r.readValue(oneOf(random, r.values...))
	}
	return err
}

func (r *ensemble) writeAny(values []value) func(*reader, *rand.Rand) error {
	return func(synced *reader, random *rand.Rand) error {
		v := oneOf(random, values...)
		version, err := synced.readValue(v)
		if err != nil {
			return err
		}
		return r.advance(synced.c, writes, v.advance(version))
	}
}

func (r *ensemble) changeAnyList(synced *reader, random *rand.Rand) error {
	l := oneOf(random, synced.lists...)
	version, err := synced.readList(l)
	if err != nil {
		return err
	}
	return r.advance(synced.c, listChanges, l.advance(version))
}

// advance executes ops, the first of which moves a znode to its next version, and counts that.
func (r *ensemble) advance(c *conn, counter string, ops []wire.MultiOp) error {
	r.writing.RLock()
	defer r.writing.RUnlock()
	err := multi(c, ops...)
	if errors.Is(err, wire.BadVersion) { // another write has come first
		return nil
	}
	if err == nil {
		r.ledger.observe(string(ops[0].Path), ops[0].Version+1)
		r.tally.add(counter, 1)
	}
	return err
}
