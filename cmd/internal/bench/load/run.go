package load

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"quoll/cmd/internal/bench/measure"
	"quoll/transport/client"
)

// drainTime is how long a run waits after its window for the responses that are still due.
const drainTime = 10 * time.Second

// run is one run of the load generator. Its workers, one for each connection, read it and do not change it.
type run struct {
	Options
	mix    measure.Mix
	hosts  []string          // of Servers
	chroot string            // the znode that is the root for this run, by the name that servers know
	home   string            // the znode that holds all others of this run; "": it is not made yet
	keys   [][]byte          // the paths that are read and written
	zipf   zipf              // nil: keys are uniform
	data   []byte            // of every znode
	clock  measure.Stopwatch // since the workers began
}

// Run performs a run with valid options and then removes its znodes, unless the options keep them.
// leftover reports znodes that could not be removed; it does not affect the report.
func Run(ctx context.Context, o Options) (report *measure.Report, leftover, err error) {
	r, err := newRun(o)
	if err != nil {
		return nil, nil, err
	}
	if o.Tables != nil { // it has no znodes of its own
		report, err = r.measure(ctx)
		return report, nil, cmp.Or(err, o.Tables.err())
	}
	admin, err := client.Dial(ctx, r.clientOptions(0))
	if err != nil {
		return nil, nil, err
	}
	defer admin.Abandon()
	err = r.prepare(ctx, admin)
	if err != nil {
		err = fmt.Errorf("prepare %s: %w", r.parent(), err)
	} else if r.Churn {
		report, err = r.churn(ctx)
	} else {
		report, err = r.measure(ctx)
	}
	// The znodes are removed even when the user has interrupted the run. Those of a fill are removed only then.
	ctx = context.WithoutCancel(ctx)
	if !r.Keep && (r.Fill == 0 || err != nil) {
		if failed := r.remove(ctx, admin); failed != nil {
			return report, fmt.Errorf("could not remove %s and its descendants: %w; "+
				"run quoll delete --recursive once the servers are back", r.home, failed), err
		}
	}
	_ = admin.Close(ctx) // a session that cannot be closed expires
	return report, nil, err
}

func newRun(o Options) (*run, error) {
	if o.Gap {
		o.Conns = 1
		o.Inflight = 1
		o.Warmup = 0
		o.Mix = "set=100"
		o.Keys = 1
	}
	r := &run{Options: o, data: bytes.Repeat([]byte("q"), o.Size)}
	var err error
	r.hosts, r.chroot, err = o.hosts()
	if err != nil {
		return nil, err
	}
	if o.Tables != nil {
		r.mix = measure.Mix{{Kind: measure.Multi, Weight: 1}}
		return r, nil
	}
	r.mix, err = measure.ParseMix(o.Mix)
	if err != nil {
		return nil, err
	}
	if o.Zipf {
		r.zipf = newZipf(o.Keys)
	}
	if o.Churn {
		r.Mix = "churn"
	}
	if o.Fill > 0 {
		r.mix = measure.Mix{{Kind: measure.Create, Weight: 1}}
	}
	return r, nil
}

// clientOptions returns those of connection i, which begins with a server of its own.
func (r *run) clientOptions(i int) client.Options {
	servers := make([]string, 0, len(r.hosts))
	for j := range r.hosts {
		servers = append(servers, r.hosts[(i+j)%len(r.hosts)])
	}
	o := r.Access
	o.Servers, o.SessionTimeout = servers, r.Timeout
	if r.Gap { // the time to find another server must not be a part of the gap
		o.ConnectTimeout, o.RetryPause = 250*time.Millisecond, cmp.Or(o.RetryPause, time.Millisecond)
	}
	return o
}

// measure opens the connections, lets their workers run and returns the report.
func (r *run) measure(ctx context.Context) (*measure.Report, error) {
	workers := make([]*worker, r.Conns)
	recorders := make([]*measure.Recorder, min(r.Conns, measure.MaxRecorders))
	unreached := slices.Clone(r.hosts[:min(len(r.hosts), r.Conns)])
	for i := range workers {
		s, err := client.Dial(ctx, r.clientOptions(i))
		if err != nil {
			return nil, err
		}
		defer s.Abandon()
		workers[i] = newWorker(r, i, s)
		unreached = slices.DeleteFunc(unreached, func(host string) bool { return host == s.Server() })
	}
	r.clock = measure.StartWatch() // the time of the connections does not count
	cpu := measure.StartCPU()
	from, to := r.Warmup, r.Warmup+r.Duration
	if r.Fill > 0 {
		from, to = 0, 0
	} else if r.Until != nil {
		to = 0
	}
	for i := range recorders {
		recorders[i] = measure.NewRecorder(from, to)
	}
	var running sync.WaitGroup
	for i, w := range workers {
		w.recorder = recorders[i%len(recorders)]
		running.Go(func() { w.run(ctx) })
	}
	running.Wait()
	cores := cpu.Cores()
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	for _, other := range recorders[1:] {
		recorders[0].Merge(other)
	}
	closing, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	for _, w := range workers {
		w.closeSession(closing)
	}
	report := measure.NewReport(r.setup(cores), recorders[0])
	report.Unreached = unreached
	return report, nil
}

// setup is what the report repeats of the options. cores is how many cores the load generator kept busy.
func (r *run) setup(cores float64) measure.Setup {
	return measure.Setup{
		Servers: r.Servers, Mix: r.Mix, Conns: r.Conns, Inflight: r.Inflight, Size: r.Size, Keys: r.Keys,
		Fill: r.Fill, Rate: r.Rate, Warmup: r.Warmup, Began: r.clock.At(r.Warmup), Cores: cores,
	}
}
