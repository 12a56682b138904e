package campaign

import (
	"fmt"
	"slices"
	"strings"

	"quoll/jepsen/history"
	"quoll/jepsen/nemesis"
	"quoll/transport/wire"
)

// minSuccesses is how many operations of each kind that a workload tests must succeed. It exceeds
// the number of znodes in any workload's setup.
const minSuccesses = 10

// Kinds of evidence.
const (
	writes      = "writes"
	reads       = "reads"
	syncs       = "syncs"
	updates     = "setData calls"
	deletes     = "deletes"
	multis      = "multis"
	multiReads  = "multi-reads"
	listings    = "getChildren calls"
	sequentials = "sequential creates"
	ephemerals  = "ephemeral creates"
	events      = "watch events"
	leases      = "leases"
	swaps       = "compare-and-swaps"
)

// partOf has the kinds that also count as writes or reads.
var partOf = map[string]string{
	updates: writes, deletes: writes, multis: writes, sequentials: writes, ephemerals: writes, swaps: writes,
	multiReads: reads, listings: reads,
}

// required lists what each workload tests in addition to writes and reads.
var required = map[string][]string{
	"register":  {updates, syncs},
	"registers": {updates, syncs},
	"append":    {updates, syncs},
	"counter":   {updates, syncs},
	"set":       {listings},
	"bank":      {multis, multiReads},
	"queue":     {sequentials, listings, deletes},
	"sequence":  {sequentials},
	"lock":      {ephemerals, updates},
	"election":  {ephemerals, updates},
	"recipes":   {leases},
	"ephemeral": {ephemerals},
	kvWorkload:  {swaps},
	"watch":     {events},
}

func (r *Record) requiredKinds() []string {
	return append([]string{writes, reads}, required[r.Workload]...)
}

// tally counts the successful operations by kind. The final survey does not count.
func (r *Record) tally() map[string]int {
	count := map[string]int{events: len(r.History.Events)}
	var last int64
	for i := range r.History.Ops {
		if o := &r.History.Ops[i]; o.Client < r.Clients && succeeded(o) {
			tally(&o.Op, count)
			last = o.Call.At
		}
	}
	for _, l := range r.History.Leases {
		if l.From < last { // not the final round
			count[leases]++
		}
	}
	return count
}

// shortfall returns the reason, if any, why too few operations succeeded for the run to be valid.
func (r *Record) shortfall() []string {
	count := r.tally()
	var short []string
	for _, kind := range r.requiredKinds() {
		if count[kind] < minSuccesses {
			short = append(short, fmt.Sprintf("%d %s", count[kind], kind))
		}
	}
	if short == nil {
		return nil
	}
	return []string{fmt.Sprintf("too few successful operations (%s; the workload needs %d of each)", strings.Join(short, ", "), minSuccesses)}
}

// stalled returns the reason, if any, why the workload's successes say nothing about the faults: too
// few of them follow the first recovery. The final write and the survey cover the last one.
func (r *Result) stalled() []string {
	i := slices.IndexFunc(r.Faults, func(f nemesis.Fault) bool {
		return tookEffect(&f) && f.Kind != latency && !isMove(f.Kind)
	})
	if i < 0 { // latency and upgrades count only if they are alone, since they end before the first isolation
		i = slices.IndexFunc(r.Faults, func(f nemesis.Fault) bool { return tookEffect(&f) })
	}
	if i < 0 {
		return nil
	}
	healed, count := r.Faults[i].To.Sub(r.Outcome.Began).Microseconds(), map[string]int{}
	for j := range r.Outcome.History.Ops {
		if o := &r.Outcome.History.Ops[j]; o.Client < r.Options.Clients && o.Call.At >= healed && succeeded(o) {
			tally(&o.Op, count)
		}
	}
	if min(count[writes], count[reads]) >= minSuccesses {
		return nil
	}
	return []string{fmt.Sprintf("too few successful operations after the first fault healed (%d writes, %d reads; "+
		"the run needs %d of each)", count[writes], count[reads], minSuccesses)}
}

// succeeded reports whether an operation, and every part of it, returned without an error.
func succeeded(o *history.Operation) bool {
	return o.Known() && o.Result.Code == wire.OK &&
		!slices.ContainsFunc(o.Result.Results, func(r history.Result) bool { return r.Kind == wire.OpError })
}

func tally(op *history.Op, count map[string]int) {
	kinds := map[string]bool{
		writes:      op.Kind.IsWrite() && op.Kind != wire.OpCloseSession,
		reads:       slices.Contains([]wire.Op{wire.OpGetData, wire.OpExists, wire.OpGetChildren, wire.OpGetChildren2, wire.OpMultiRead}, op.Kind),
		syncs:       op.Kind == wire.OpSync,
		updates:     op.Kind == wire.OpSetData,
		swaps:       op.Kind == wire.OpSetData && op.Ops != nil,
		deletes:     op.Kind == wire.OpDelete,
		multis:      op.Kind == wire.OpMulti,
		multiReads:  op.Kind == wire.OpMultiRead,
		listings:    op.Kind == wire.OpGetChildren || op.Kind == wire.OpGetChildren2,
		sequentials: op.Mode.Sequential(),
		ephemerals:  op.Mode.Ephemeral(),
	}
	for kind, is := range kinds {
		if is {
			count[kind]++
		}
	}
}

// runEvidence counts the replies that PROTOCOL examined and the servers that SERVE found serving.
func (r *Record) runEvidence() map[string]int {
	replies, serving := 0, map[int]bool{}
	for i := range r.History.Ops {
		if o := &r.History.Ops[i]; o.Known() {
			replies++
			if inSurvey(o, r.Clients) { // the survey has one client per server
				serving[o.Client] = true
			}
		}
	}
	return map[string]int{protocolName: replies, serveName: len(serving)}
}
