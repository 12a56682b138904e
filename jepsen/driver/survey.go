package driver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"quoll/jepsen/history"
	"quoll/transport/wire"
	"quoll/zab"
)

// Survey reads all data from every server, after the workload has finished and the faults are
// healed. It first syncs with each server and lists all znodes except ZooKeeper's reserved ones.
// After a second sync it reads, from every server, each znode that any server listed or any client
// wrote. This exposes znodes that one server lacks or has alone, and acknowledged writes whose loss
// went unnoticed. Each server is read by its own client, and the reads become part of the history.
//
// A server that does not respond within timeout does not prevent the others from being read. The
// error lists all such servers.
func (r *Run) Survey(ctx context.Context, timeout time.Duration) error {
	all, parents := map[string]bool{"/": true}, map[string]bool{}
	failed := make([]error, len(r.opts.Servers))
	for i := range r.opts.Servers {
		failed[i] = r.retrySurvey(ctx, i, timeout, func(a *surveyClient) error { return a.walk(all, parents) })
	}
	r.mu.Lock()
	for i := range r.record.Ops { // what was written and is not there must be missed, too
		for _, path := range written(&r.record.Ops[i]) {
			all[path] = true
		}
	}
	r.mu.Unlock()
	paths := slices.Sorted(maps.Keys(all))
	for i := range r.opts.Servers {
		if failed[i] == nil {
			failed[i] = r.retrySurvey(ctx, i, timeout, func(a *surveyClient) error { return a.compare(paths, parents) })
		}
		if failed[i] != nil {
			failed[i] = fmt.Errorf("driver: survey of server %d: %w", i+1, failed[i])
		}
	}
	return errors.Join(failed...)
}

// FinalWrite creates a znode through every server, which shows that each has recovered. Call it
// before Survey. The error lists the servers that did not succeed within timeout.
func (r *Run) FinalWrite(ctx context.Context, timeout time.Duration) error {
	failed := make([]error, len(r.opts.Servers))
	var all sync.WaitGroup
	for i := range failed {
		all.Go(func() {
			err := r.retrySurvey(ctx, i, timeout, func(a *surveyClient) error {
				path := fmt.Sprintf("/final%d", a.number)
				return a.do(history.Op{Kind: wire.OpCreate, Path: path, Data: []byte(path), ACL: wire.OpenACL})
			})
			if err != nil {
				failed[i] = fmt.Errorf("final write through server %d: %w", i+1, err)
			}
		})
	}
	all.Wait()
	return errors.Join(failed...)
}

// written returns the znodes that an operation may have made, as far as their names are known.
func written(o *history.Operation) []string {
	switch o.Op.Kind {
	case wire.OpCreate, wire.OpCreate2:
	default:
		return nil
	}
	switch {
	case !o.Op.Mode.Sequential():
		return []string{o.Op.Path}
	case o.Known() && o.Result.Code == wire.OK:
		return []string{o.Result.Path}
	default:
		return nil
	}
}

// surveyClient is a synchronous client: it waits for the replies to its requests.
type surveyClient struct {
	r       *Run
	id      int
	nc      net.Conn
	timeout time.Duration // for a reply

	number  int // in History.Conns
	session zab.SessionID
	xid     zab.Xid
	b       []byte
}

const (
	surveySession = 30 * time.Second
	surveyPause   = 200 * time.Millisecond
)

// errAbandon ends a survey successfully without a further request.
var errAbandon = errors.New("session abandoned")

// retrySurvey repeats survey until it succeeds or the timeout is over: a leader may change at any time, whatever was
// done to it.
func (r *Run) retrySurvey(ctx context.Context, server int, timeout time.Duration, look func(a *surveyClient) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		err := r.survey(ctx, server, timeout, look)
		if err == nil || errors.Is(err, errAbandon) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("no reply for %v: %w", timeout, err)
		case <-time.After(surveyPause):
		}
	}
}

// survey opens a session with a server, has it read, and closes it.
func (r *Run) survey(ctx context.Context, server int, timeout time.Duration, look func(a *surveyClient) error) error {
	return (&surveyClient{r: r, id: len(r.clients) + server, timeout: timeout}).visit(ctx, server, look)
}

func (a *surveyClient) visit(ctx context.Context, server int, look func(a *surveyClient) error) error {
	r := a.r
	c := newClient(r, a.id, nil)
	r.mu.Lock()
	a.number = r.record.Dial(history.Conn{Client: a.id, Server: zab.ServerID(server + 1)})
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		r.record.Close(a.number)
		r.mu.Unlock()
	}()
	nc, err := r.opts.Dial(ctx, "tcp", r.opts.Servers[server])
	if err != nil {
		return err
	}
	defer func() { _ = nc.Close() }() // nothing is written that matters
	c.number = a.number
	req := wire.ConnectRequest{TimeoutMs: int32(surveySession.Milliseconds()), HasReadOnly: true}
	if err := c.handshake(nc, server, &req); err != nil {
		return err
	}
	a.nc, a.session = nc, c.session
	if err := look(a); err != nil {
		return err
	}
	return a.do(history.Op{Kind: wire.OpCloseSession})
}

// Visit opens and closes a session on a server, which takes two writes, and returns the zxid of the
// second.
func (r *Run) Visit(ctx context.Context, server int) (zxid int64, err error) {
	err = r.survey(ctx, server, surveySession, func(*surveyClient) error { return nil })
	if err != nil {
		return 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.record.Ops[len(r.record.Ops)-1].Zxid, nil
}

// walk adds the paths that a server shows, and those that have children.
func (a *surveyClient) walk(all, parents map[string]bool) error {
	if err := a.do(history.Op{Kind: wire.OpSync, Path: "/"}); err != nil {
		return err
	}
	for level := []string{"/"}; len(level) > 0; {
		var below []string
		err := a.each(wire.OpGetChildren2, level, func(path string, res *history.Result) {
			for _, name := range res.Children {
				if child := strings.TrimSuffix(path, "/") + "/" + name; child != "/zookeeper" {
					below = append(below, child)
					all[child], parents[path] = true, true
				}
			}
		})
		if err != nil {
			return err
		}
		level = below
	}
	return nil
}

// compare reads what is to be compared between servers: the data and the stat of each path, then
// the names of children, then who may do what.
func (a *surveyClient) compare(paths []string, parents map[string]bool) error {
	if err := a.do(history.Op{Kind: wire.OpSync, Path: "/"}); err != nil {
		return err
	}
	ignore := func(string, *history.Result) {}
	if err := a.each(wire.OpGetData, paths, ignore); err != nil { // first of all: the sync counts for these
		return err
	}
	if err := a.each(wire.OpGetChildren2, slices.Sorted(maps.Keys(parents)), ignore); err != nil {
		return err
	}
	if slices.Contains(a.r.opts.Omit, wire.OpGetACL) {
		return nil
	}
	return a.each(wire.OpGetACL, paths, ignore)
}

// surveyWindow is the maximum number of a survey's requests in flight.
const surveyWindow = 64

// each sends a request of one kind for every path, several at a time, and calls report with the
// replies in the order of paths.
func (a *surveyClient) each(kind wire.Op, paths []string, report func(path string, res *history.Result)) error {
	for len(paths) > 0 {
		some := paths[:min(surveyWindow, len(paths))]
		paths = paths[len(some):]
		var asked []int
		var frames []byte
		for _, path := range some {
			n, frame := a.call(history.Op{Kind: kind, Path: path})
			asked, frames = append(asked, n), append(frames, frame...)
		}
		if err := a.send(frames); err != nil {
			return err
		}
		for i, n := range asked {
			res, err := a.awaitReply(n)
			if err != nil {
				return err
			}
			switch res.Code {
			case wire.OK, wire.NoNode, wire.NoAuth:
				report(some[i], &res)
			default:
				return fmt.Errorf("%v %q: %s", kind, some[i], res.Code.Name())
			}
		}
	}
	return nil
}

// do asks for one operation and waits until it is done.
func (a *surveyClient) do(op history.Op) error {
	n, frame := a.call(op)
	if err := a.send(frame); err != nil {
		return err
	}
	res, err := a.awaitReply(n)
	if err == nil && res.Code != wire.OK {
		err = fmt.Errorf("%v: %s", op.Kind, res.Code.Name())
	}
	return err
}

// call records an operation and returns its frame.
func (a *surveyClient) call(op history.Op) (n int, frame []byte) {
	a.xid++
	a.r.mu.Lock()
	n = a.r.record.Call(history.Operation{
		Client: a.id, Conn: a.number, Session: a.session, Server: a.r.record.Conns[a.number].Server, Xid: a.xid, Op: op,
	})
	a.r.mu.Unlock()
	return n, a.r.encode(a.xid, &op)
}

func (a *surveyClient) send(frames []byte) error {
	_ = a.nc.SetDeadline(time.Now().Add(a.timeout)) // it fails where Write does
	_, err := a.nc.Write(frames)
	return err
}

// awaitReply waits for the reply to operation n, the oldest outstanding one.
func (a *surveyClient) awaitReply(n int) (history.Result, error) {
	body, err := readFrame(a.nc, a.b)
	if err != nil {
		return history.Result{}, err
	}
	a.b = body
	return a.take(n, body)
}
