package driver

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"quoll/jepsen/history"
	"quoll/transport/wire"
)

// Audit reads, from every server, the znodes that clients have created or set since the last audit.
// The workload continues meanwhile. The reads become part of the history, with client numbers that
// follow the survey's. A server that does not respond before ctx ends is left out.
func (r *Run) Audit(ctx context.Context) {
	changed := map[string]bool{}
	r.mu.Lock()
	for ; r.audited < len(r.record.Ops); r.audited++ {
		o := &r.record.Ops[r.audited]
		for _, path := range written(o) {
			changed[path] = true
		}
		if o.Op.Kind == wire.OpSetData {
			changed[o.Op.Path] = true
		}
	}
	r.mu.Unlock()

	paths := slices.Sorted(maps.Keys(changed))
	var all sync.WaitGroup
	for server := range r.opts.Servers {
		all.Go(func() {
			a := &surveyClient{r: r, id: len(r.clients) + len(r.opts.Servers) + server, timeout: auditReplyTimeout}
			_ = a.visit(ctx, server, func(a *surveyClient) error { // the survey reports a server that stays silent
				defer context.AfterFunc(ctx, func() { _ = a.nc.Close() })()
				if err := a.do(history.Op{Kind: wire.OpSync, Path: "/"}); err != nil {
					return err
				}
				return a.each(wire.OpGetData, paths, func(string, *history.Result) {})
			})
		})
	}
	all.Wait()
}

const auditReplyTimeout = 5 * time.Second

// SoFar returns a copy of the history up to now, in which the requests in flight have no response.
func (r *Run) SoFar() *Outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	snapshot := &Run{record: r.record, withdrawn: r.withdrawn, due: map[int]int64{}}
	h := &snapshot.record.History
	h.Ops, h.Conns = slices.Clone(h.Ops), slices.Clone(h.Conns)
	h.Events, h.Heards = slices.Clone(h.Events), slices.Clone(h.Heards)
	h.End = r.record.Moment()
	snapshot.removeWithdrawn()
	return &Outcome{History: h, Began: r.began, Faults: slices.Clone(r.faults)}
}
