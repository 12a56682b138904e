package sim

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// loadClient is a client of the load statement. It overwrites one znode of its own, or reads it
// after a sync, at random times (open loop) or with a fixed number in flight (closed loop).
type loadClient struct {
	p        *scenario
	c        *client
	at       *server
	op       history.Op
	size     int     // of the value
	inflight int     // closed loop: the operations to keep outstanding
	rate     int     // open loop: operations per second, shared by all clients of the statement
	share    int     // the number of those clients
	sentUs   []int64 // when each outstanding operation was sent
	created  bool
	unsynced bool // the sync before the oldest outstanding read has failed
}

// The simulator keeps every write in memory, on every server.
const (
	maxLoadWrites = 200_000
	maxLoadBytes  = 1 << 30
)

// loadPollUs is how often a closed loop tries to resume after a disconnection.
const loadPollUs = 10_000

// load connects one client to each server.
func (p *scenario) load(c *command) error {
	rate, inflight := c.number("rate", 0), c.number("inflight", 0)
	if (rate == 0) == (inflight == 0) {
		return errors.New("expected either rate or inflight")
	}
	data := bytes.Repeat([]byte("x"), c.number("size", 100))
	initial := []byte{}
	if c.has("sync") {
		initial, p.loadReads = data, true
	}

	var loads []*loadClient
	for _, s := range c.servers {
		l := &loadClient{p: p, at: s, size: len(data), rate: rate, share: len(c.servers), inflight: inflight}
		l.c = &client{w: p.w, id: len(p.w.clients), gen: l, nextXid: 1, partners: []zab.ServerID{s.id}}
		l.op = history.Op{Kind: wire.OpSetData, Path: "/load-" + itoa(int64(l.c.id)), Data: data, Version: -1}
		if c.has("sync") {
			l.op = history.Op{Kind: wire.OpGetData, Path: l.op.Path}
		}
		p.w.clients, loads = append(p.w.clients, l.c), append(loads, l)
		l.c.dial()
	}
	for _, l := range loads {
		p.waitFor(func() bool { return l.c.joined })
		if !l.c.joined {
			return fmt.Errorf("%s accepts no client: it needs a leader, and a tick of several round trips", zabtest.Name(l.at.id))
		}
		l.c.submit(history.Op{Kind: wire.OpCreate, Path: l.op.Path, Data: initial, ACL: wire.OpenACL})
	}
	for _, l := range loads {
		p.waitFor(func() bool { return l.created })
		if !l.created {
			return fmt.Errorf("the client at %s could not create %s", zabtest.Name(l.at.id), l.op.Path)
		}
	}
	p.meter()
	for _, l := range loads {
		l.schedule()
	}
	return nil
}

// schedule plans the client's next attempt.
func (l *loadClient) schedule() {
	w, pause := l.p.w, int64(loadPollUs)
	if l.rate > 0 { // uniform, not exponential: floating-point functions differ between machines
		pause = w.between(0, 2_000_000*int64(l.share)/int64(l.rate))
	}
	w.after(pause, func() {
		if w.faultsOver || l.p.overload != nil {
			return
		}
		if l.rate > 0 && !l.send() {
			l.samples().failed++
		}
		l.fill()
		l.schedule()
	})
}

// fill sends operations until a closed loop is full.
func (l *loadClient) fill() {
	for len(l.sentUs) < l.inflight {
		if !l.send() {
			return
		}
	}
}

// send sends an operation if it can.
func (l *loadClient) send() bool {
	p, w := l.p, l.p.w
	if !l.c.joined || w.faultsOver {
		return false
	}
	p.loadBytes += int64(l.size+100) * int64(len(w.servers))
	if len(w.record.Ops) >= maxLoadWrites || p.loadBytes > maxLoadBytes {
		p.overload = fmt.Errorf("the load exceeds %d requests or %d MB in all logs: lower it, or shorten the run", maxLoadWrites, maxLoadBytes>>20)
		return false
	}
	l.sentUs = append(l.sentUs, w.now)
	if l.op.Kind == wire.OpGetData { // a session's requests run in order, so the read need not wait
		l.c.submit(history.Op{Kind: wire.OpSync, Path: l.op.Path})
	}
	l.c.submit(l.op)
	return true
}

// samples returns where the current measurement counts the client's operations.
func (l *loadClient) samples() *samples {
	if l.op.Kind == wire.OpGetData {
		return &l.p.w.meter.reads
	}
	return &l.p.w.meter.writes
}

// Done implements workload.Client.
func (l *loadClient) Done(op *history.Op, res *history.Result, known bool) {
	w, ok := l.p.w, known && res.Code == wire.OK
	if op.Kind == wire.OpCreate {
		l.created = ok
		return
	}
	if op.Kind == wire.OpSync {
		l.unsynced = !ok
		return
	}
	if s := l.samples(); ok && !l.unsynced {
		s.us[l.at.id] = append(s.us[l.at.id], w.now-l.sentUs[0])
	} else {
		s.failed++
	}
	l.sentUs = l.sentUs[1:]
	l.fill()
}

// Next implements workload.Client. The client sends its requests itself.
func (*loadClient) Next(*rand.Rand) (history.Op, int64, bool) { return history.Op{}, 0, false }

// Event implements workload.Client.
func (*loadClient) Event(history.Event) {}

// Lost implements workload.Client. The client continues with a new session.
func (l *loadClient) Lost() { l.c.stopped = l.p.w.faultsOver }
