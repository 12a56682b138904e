package load

import (
	"bytes"
	"math"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/null"
)

const ms = time.Millisecond

// startNullServer starts a server that responds to everything at once, until the test ends.
func startNullServer(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served := make(chan error)
	go func() { served <- (&null.Server{Data: bytes.Repeat([]byte("q"), 100)}).Serve(l) }()
	t.Cleanup(func() {
		l.Close()
		require.NoError(t, <-served)
	})
	return l.Addr().String()
}

// The null server responds to every operation.
func TestEveryOperation(t *testing.T) {
	o := Options{
		Servers: []string{startNullServer(t)}, Mix: "set,get,exists,ls,sync,syncget,create+delete,create", Conns: 2, Inflight: 8,
		Size: 100, Keys: 20, Duration: 200 * ms, Timeout: time.Minute, Seed: 1,
		Rate: 2000, // an open loop performs all that is due, however late
	}
	require.NoError(t, o.Validate())
	report, leftover, err := Run(t.Context(), o)
	require.NoError(t, err)
	require.NoError(t, leftover)
	require.Len(t, report.Ops, int(measure.NumKinds)-2, "all but Session and Multi")
	require.Zero(t, report.Total.Failed, report.Errors)
	require.Positive(t, report.LoaderCores)
}

// An open loop counts latency from when an operation was due: with one request in flight and responses that take 10 ms,
// the operations of each millisecond wait longer and longer.
func TestOpenLoopCountsTheWait(t *testing.T) {
	r := &run{
		Conns: 1, Inflight: 1, Rate: 1000, Duration: time.Second, Mix: "get",
		mix: measure.Mix{{Kind: measure.Get, Weight: 1}}, keys: [][]byte{[]byte("/k")},
	}
	w := newWorker(r, 0, nil)
	w.recorder = measure.NewRecorder(0, time.Second)
	var dues []time.Duration
	for i := range 5 {
		now := time.Duration(i) * 10 * ms
		w.mu.Lock()
		s := w.nextOperation(now)
		require.NotNil(t, s)
		require.Nil(t, w.nextOperation(now), "one is in flight")
		w.mu.Unlock()
		dues = append(dues, s.due)
		w.recorder.Ack(s.kind, s.due, now+10*ms)
		w.release(s, false)
	}
	require.Equal(t, []time.Duration{0, ms, 2 * ms, 3 * ms, 4 * ms}, dues)
	require.InDelta(t, 46, measure.NewReport(r.setup(0), w.recorder).Total.Latency.Max, 1)
	w.mu.Lock()
	defer w.mu.Unlock()
	require.EqualValues(t, 995, w.notBegun())
}

// Options that make no sense are refused by the name of their flag.
func TestValidate(t *testing.T) {
	good := Options{Servers: []string{"127.0.0.1:1/app"}, Mix: "get=1", Conns: 1, Inflight: 1, Keys: 1, Duration: time.Second}
	require.NoError(t, good.Validate())
	for want, change := range map[string]func(o *Options){
		"--conns=0":                func(o *Options) { o.Conns = 0 },
		"--inflight=32769":         func(o *Options) { o.Inflight = maxInflight + 1 },
		"--size=-1":                func(o *Options) { o.Size = -1 },
		"--keys=0":                 func(o *Options) { o.Keys = 0 },
		"--duration=0s":            func(o *Options) { o.Duration = 0 },
		"--rate and --fill":        func(o *Options) { o.Rate = -1 },
		"cannot be combined":       func(o *Options) { o.Fill, o.Gap = 1, true },
		"--servers":                func(o *Options) { o.Servers = []string{"a:b:c"} },
		`unknown operation "jump"`: func(o *Options) { o.Mix = "jump" },
	} {
		o := good
		change(&o)
		require.ErrorContains(t, o.Validate(), want)
	}
}

// The kth key is chosen in proportion to 1/k^0.99.
func TestZipfianKeys(t *testing.T) {
	const keys, picks = 100, 200_000
	r, err := newRun(Options{Servers: []string{"127.0.0.1:1"}, Mix: "get", Keys: keys, Zipf: true})
	require.NoError(t, err)
	total := 0.0
	for k := range keys {
		r.keys = append(r.keys, []byte{byte(k)})
		total += math.Pow(float64(k+1), -0.99)
	}
	rng := rand.New(rand.NewPCG(1, 1))
	var counts [keys]float64
	for range picks {
		counts[r.pickKey(rng)[0]]++
	}
	for k, count := range counts {
		want := picks * math.Pow(float64(k+1), -0.99) / total
		require.InDelta(t, want, count, 4*math.Sqrt(want), "key %d", k)
	}
}

// Failed sessions do not count toward the rate, and are reported by their step and cause.
func TestChurnReportsFailures(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close() // it never accepts, so every handshake times out
	r, err := newRun(Options{
		Servers: []string{l.Addr().String()}, Mix: "create", Churn: true, Conns: 2,
		Duration: 500 * ms, Timeout: 50 * ms,
	})
	require.NoError(t, err)
	report, err := r.churn(t.Context())
	require.NoError(t, err)
	require.Zero(t, report.Total.Acked)
	require.Positive(t, report.Errors["handshake: i/o timeout"], report.Errors)
}
