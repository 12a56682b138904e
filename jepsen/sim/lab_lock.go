package sim

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// scriptLock runs ZooKeeper's lock recipe for a scenario's client. Each contender creates an
// ephemeral sequential znode, the lowest number holds the lock, and the others watch their
// predecessor. Every decision follows from a fresh list of the contenders, so the recipe simply
// starts over after a lost connection. Its methods do nothing on a nil receiver.
type scriptLock struct {
	d    *scriptClient
	path string
	op   int    // the request that it is waiting for, as an index into the history
	own  string // its znode, once it has seen it
	held bool

	abandoned bool // the client has given up before it knew its znode
}

// lockRetryUs is how often a disconnected contender checks whether it can continue.
const lockRetryUs = 20_000

func (d *scriptClient) acquire(path string, async bool) error {
	switch {
	case d.lock != nil:
		return errors.New("the client already holds or awaits a lock")
	case !d.c.joined:
		return errNotConnected
	}
	d.lock = &scriptLock{d: d, path: path}
	d.lock.list()
	if !async {
		d.wait()
	}
	return nil
}

func (d *scriptClient) unlock(async bool) error {
	switch {
	case d.lock == nil || !d.c.joined:
		return errors.New("the client is not connected, or is not queued for a lock")
	case d.lock.own == "":
		d.lock.abandoned = true
	default:
		d.lock.release()
	}
	if !async {
		d.wait()
	}
	return nil
}

// release leaves the queue.
func (l *scriptLock) release() {
	if l.own != "" {
		l.submit(history.Op{Kind: wire.OpDelete, Path: l.own, Version: -1})
	}
	l.d.lock = nil
}

func (l *scriptLock) submit(op history.Op) {
	switch c := l.d.c; {
	case l.d.lock != l: // released, or the session has ended
	case c.joined:
		l.op = c.submit(op)
	case c.session != 0:
		c.w.after(lockRetryUs, l.list)
	}
}

func (l *scriptLock) list() { l.submit(history.Op{Kind: wire.OpGetChildren2, Path: l.path}) }

func (l *scriptLock) create(path string, mode wire.CreateMode) {
	l.submit(history.Op{Kind: wire.OpCreate2, Path: path, Data: []byte{}, ACL: wire.OpenACL, Mode: mode})
}

// done continues after a request has ended. res is nil if its outcome is unknown.
func (l *scriptLock) done(op *history.Op, res *history.Result) {
	if l == nil || op != &l.d.c.w.record.Ops[l.op].Op {
		return
	}
	switch {
	case res == nil, op.Kind == wire.OpExists && res.Code == wire.NoNode:
		l.list()
	case op.Kind == wire.OpCreate2 && (res.Code == wire.OK || res.Code == wire.NodeExists):
		l.list()
	case op.Kind == wire.OpGetChildren2 && res.Code == wire.NoNode:
		l.create(l.path, wire.Persistent)
	case res.Code != wire.OK:
		l.d.lock = nil // the transcript shows the error
	case op.Kind == wire.OpGetChildren2:
		l.queue(slices.Clone(res.Children))
	}
}

// queue takes the next step, given the contenders.
func (l *scriptLock) queue(names []string) {
	number := func(name string) string { return name[strings.LastIndexByte(name, '-')+1:] }
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(number(a), number(b)) })
	dir, prefix := strings.TrimSuffix(l.path, "/")+"/", l.d.name+"-"
	i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
	if i >= 0 {
		l.own = dir + names[i]
	}
	switch {
	case l.abandoned:
		l.release()
	case i < 0:
		l.create(dir+prefix, wire.EphemeralSequential)
	case i > 0:
		l.submit(history.Op{Kind: wire.OpExists, Path: dir + names[i-1], Watch: true})
	default:
		l.held = true
		l.d.p.printf("%s holds the lock with %s", l.d.name, l.own)
	}
}

// notified continues after a watch event.
func (l *scriptLock) notified(e *history.Event) {
	if l != nil && !l.held && strings.HasPrefix(e.Path, l.path) {
		l.list()
	}
}
