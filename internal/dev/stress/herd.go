//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quoll/transport/wire"
)

// A herd reads while the servers compact their trees after a large deletion. Its dataset is created
// after the junk, so the compaction moves it, and is so large that this takes several turns of the
// event loop. Nobody writes meanwhile, so the readers are all at one zxid, on both sides of a move.
const (
	junkZnodes, junkBytes = 14_000, 700
	survivorEvery         = 20 // without survivors among the junk, its chunks are freed and leave no holes

	herdValues = 2_800
	herdLists  = 12

	herdReaders = 4 // on each server, besides the slow one
	herdTime    = 800 * time.Millisecond
)

// The ways to delete the junk in one transaction, in the tally.
const (
	afterMulti     = "herds after a multi"
	afterRecursive = "herds after a removeRecursive"
	afterSession   = "herds after a session's end"
)

// herds returns a step for each way to delete.
func (r *ensemble) herds() (steps []step) {
	for _, how := range []string{afterMulti, afterRecursive, afterSession} {
		steps = append(steps, step{how, func(ctx context.Context, random *rand.Rand) error {
			h := &herd{ensemble: r, how: how}
			owner := random.IntN(len(r.servers))
			return r.withSession(ctx, owner, func(c *conn) error { return h.play(ctx, random, c) })
		}})
	}
	return steps
}

// herd is one large deletion and its readers.
type herd struct {
	*ensemble
	how      string
	junkRoot string
	data     *dataset

	actors          sync.WaitGroup
	slowDone, reads atomic.Int32 // what has been checked in full
}

func newHerdData(root string) *dataset {
	d := new(dataset)
	for i := range herdValues {
		d.values = append(d.values, value{fmt.Sprint(root, "/row", i), 1_000, 3_000})
	}
	for i := range herdLists { // each is long enough to be read from a view
		d.lists = append(d.lists, list{fmt.Sprint(root, "/service", i), 400, 700})
	}
	return d
}

func (h *herd) junk(i int) string { return fmt.Sprint(h.junkRoot, "/", i) }

// play creates the znodes on c, gathers the readers, and deletes the junk.
func (h *herd) play(ctx context.Context, random *rand.Rand, c *conn) error {
	defer h.actors.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := h.fill(random, c); err != nil {
		return err
	}
	if err := h.gather(ctx, random); err != nil {
		return err
	}

	h.writing.Lock()
	defer h.writing.Unlock()
	if err := h.deleteJunk(ctx, c); err != nil {
		return err
	}
	h.actors.Wait()
	if h.slowDone.Load() > 0 && h.reads.Load() > 0 {
		h.tally.add(h.how, 1)
	}
	return nil
}

func (h *herd) fill(random *rand.Rand, c *conn) error {
	root, err := h.newRoot(c)
	if err != nil {
		return err
	}
	h.junkRoot, h.data = root+"/junk", newHerdData(root)
	for _, l := range h.data.lists { // together their names could exceed the limit for a transaction
		h.obsolete = slices.Insert(h.obsolete, 0, l.path)
	}

	var survivors []value
	ops := []wire.MultiOp{create(h.junkRoot, nil)}
	for i := range junkZnodes {
		op := create(h.junk(i), randomValue(random, junkBytes))
		if h.how == afterSession {
			op.Flags = wire.Ephemeral
		}
		ops = append(ops, op)
		if i%survivorEvery == 0 {
			v := value{fmt.Sprint(root, "/kept", i), junkBytes, junkBytes}
			survivors, ops = append(survivors, v), append(ops, create(v.path, v.at(0)))
		}
	}
	err = inBatches(c, ops)
	if err == nil {
		err = h.data.create(c)
	}
	h.data.values = append(h.data.values, survivors...)
	return err
}

// gather connects the readers to all servers. They begin when they see the deletion.
func (h *herd) gather(ctx context.Context, random *rand.Rand) error {
	var ready sync.WaitGroup
	for server := range h.servers {
		for i := range 1 + herdReaders {
			options, read := connOptions{timeout: ensembleSession}, h.readQuickly
			if i == 0 {
				options.receiveBuffer, read = 64<<10, h.readSlowly
			}
			choices := fork(random)
			ready.Add(1)
			h.actors.Go(func() {
				c, err := h.watchJunk(ctx, server, options)
				ready.Done()
				if err == nil {
					err = h.awaitDeletion(c)
				}
				if err == nil {
					err = read(ctx, choices, &reader{dataset: h.data, c: c})
				}
				h.report(blame(server, err))
			})
		}
	}
	ready.Wait()
	return ctx.Err()
}

// watchJunk opens a session. That is a write, so its server has applied all of the herd's znodes.
func (h *herd) watchJunk(ctx context.Context, server int, o connOptions) (*conn, error) {
	c, err := h.servers[server].connectAsKeeperClient(ctx, o)
	if err != nil {
		return nil, err
	}
	m, err := c.call(wire.OpExists, (&wire.PathWatchRequest{Path: []byte(h.junk(0)), Watch: true}).Append)
	if err != nil {
		return nil, err
	}
	if m.Code == wire.NoNode && h.how == afterSession { // the owner's session has expired
		return nil, errRefused
	}
	return c, m.match(c.xid, wire.OK, m.body)
}

func (h *herd) awaitDeletion(c *conn) error {
	m, err := c.receive()
	if err != nil {
		return err
	}
	event := wire.WatcherEvent{Type: wire.EventNodeDeleted, State: wire.StateSyncConnected, Path: []byte(h.junk(0))}
	return m.match(wire.XidNotification, wire.OK, event.Append(nil))
}

// deleteJunk deletes the junk in one transaction. If the session outlives that, it is a slow reader
// too. Its read is pipelined, and so precedes the compaction however busy the machine is.
func (h *herd) deleteJunk(ctx context.Context, c *conn) error {
	if h.how == afterSession {
		return c.expect(wire.OpCloseSession, nil, nil)
	}
	request, want := h.deletion(c)
	xid, r := c.xid, &reader{dataset: h.data, c: c}
	if _, err := c.Write(append(request, r.multiReadRequest()...)); err != nil {
		return err
	}
	m, err := c.receive()
	if err != nil {
		return err
	}
	err = m.match(xid, wire.OK, want)
	if err != nil {
		return err
	}
	return h.checkLate(ctx, r)
}

// deletion returns the request for a multi or a removeRecursive, and the body of its response.
func (h *herd) deletion(c *conn) (request, response []byte) {
	if h.how == afterRecursive {
		return c.request(wire.OpRemoveRecursive, removeRecursiveBody(h.junkRoot)), nil
	}
	var ops []wire.MultiOp
	for i := range junkZnodes {
		ops = append(ops, deletion(h.junk(i)))
		response = (&wire.MultiResult{Op: wire.OpDelete}).Append(response)
	}
	return c.request(wire.OpMulti, multiBody(ops)), wire.MultiEnd.Append(response)
}

// readSlowly asks for everything at once.
func (h *herd) readSlowly(ctx context.Context, _ *rand.Rand, r *reader) error {
	if _, err := r.c.Write(r.multiReadRequest()); err != nil {
		return err
	}
	return h.checkLate(ctx, r)
}

// checkLate leaves the response to a multiRead unread while the others read, which keeps its view
// of the tree alive.
func (h *herd) checkLate(ctx context.Context, r *reader) error {
	sleep(ctx, herdTime)
	err := r.checkMultiRead()
	if err == nil {
		h.slowDone.Add(1)
	}
	return err
}

// readQuickly reads lists at random times, and then perhaps everything.
func (h *herd) readQuickly(ctx context.Context, random *rand.Rand, r *reader) error {
	for _, i := range random.Perm(herdLists)[:5] {
		if _, err := r.readList(r.lists[i]); err != nil {
			return err
		}
		h.reads.Add(1)
		sleep(ctx, between(random, 0, herdTime/4))
	}
	if random.IntN(herdReaders) > 0 {
		return nil
	}
	return r.multiRead()
}
