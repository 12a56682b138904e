package campaign

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/driver"
	"quoll/jepsen/history"
	"quoll/jepsen/internal/maelstrom"
	"quoll/jepsen/nemesis"
	"quoll/jepsen/verdict"
	"quoll/transport/wire"
)

// store is a Client for a map, with an optional defect.
type store struct {
	defect string
	slow   atomic.Int64

	mu          sync.Mutex
	calls       int
	data, cache map[string]string
}

// apply is all three operations. It sets the key unless value is empty or old does not match.
func (s *store) apply(ctx context.Context, key, old, value string) (found string, err error) {
	switch s.defect {
	case "never answers":
		<-ctx.Done()
		return "", ctx.Err()
	case "errors only":
		return "", errors.New("no")
	}
	if s.defect == "slows down" && s.slow.Add(1) > 400 {
		if time.Sleep(2 * time.Second); ctx.Err() != nil {
			return "", ctx.Err()
		}
	}
	time.Sleep(3 * time.Millisecond) // of the fake clock, so that operations overlap
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls++
	found, now := s.data[key], s.calls%7 == 0
	if now && s.defect == "loses messages" {
		if err = errors.New("timeout"); s.calls%2 == 0 {
			return "", err
		}
	}
	switch {
	case value == "" && s.defect == "stale cache":
		if now {
			s.cache[key] = found
		}
		return s.cache[key], nil
	case old != "" && now && s.defect == "refuses swaps":
		return "", nil
	case value != "" && s.calls > 400 && s.defect == "stops writing":
		return "", errors.New("no")
	case value == "" || now && s.defect == "drops writes":
	case old == "" || old == found:
		s.data[key] = value
	case s.defect == "swaps blindly":
		s.data[key], found = value, old
	}
	return found, err
}

func (s *store) Read(ctx context.Context, key string) (string, error) {
	return s.apply(ctx, key, "", "")
}

func (s *store) Write(ctx context.Context, key, value string) error {
	_, err := s.apply(ctx, key, "", value)
	return err
}

func (s *store) CompareAndSwap(ctx context.Context, key, old, value string) (bool, error) {
	if s.defect == "cannot swap" {
		return false, errors.ErrUnsupported
	}
	found, err := s.apply(ctx, key, old, value)
	return found == old, err
}

func (s *store) Close() error { return nil }

func TestBrokenStores(t *testing.T) {
	for defect, want := range map[string]verdict.Verdict{
		"none": verdict.Valid, "slows down": verdict.Valid, "loses messages": verdict.Valid, "cannot swap": "",
		"drops writes": verdict.Invalid, "stale cache": verdict.Invalid, "swaps blindly": verdict.Invalid,
		"never answers": "", "errors only": "", "refuses swaps": verdict.Invalid, "stops writing": verdict.Invalid,
	} {
		t.Run(defect, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, target := &store{defect: defect, data: map[string]string{}, cache: map[string]string{}}, Running([]string{"a", "b"})
				target.Connect = func(context.Context, string) (Client, error) { return s, nil }
				res, err := Run(t.Context(), Options{Target: target, Clients: 4, Rate: 1000, For: time.Second}, nil)
				if want == "" {
					require.Regexp(t, "the workload needs (write|cas)", err)
					return
				}
				require.NoError(t, err)
				require.Equal(t, want, res.Verdict, res.Reason)

				var b bytes.Buffer
				require.NoError(t, res.Record.Write(&b))
				again, err := ReadRecord(&b)
				require.NoError(t, err)
				run := again.Report(time.Minute)
				require.Equal(t, want, run.Verdict)
				if defect == "none" {
					require.NoError(t, again.WriteLinearization(&b, time.Minute))
					require.Contains(t, b.String(), "→ mismatch")
				}
				if defect == "stale cache" {
					require.ErrorContains(t, again.WriteLinearization(&b, time.Minute), "violated")
					require.Contains(t, run.Violations[0].Text, "was stale")
					require.NotEmpty(t, run.Violations[0].History)
				}
			})
		})
	}
}

func TestStopEarly(t *testing.T) {
	for defect, seconds := range map[string]float64{"none": 20, "stale cache": 5} {
		synctest.Test(t, func(t *testing.T) {
			s, target := &store{defect: defect, data: map[string]string{}, cache: map[string]string{}}, Running([]string{"a"})
			target.Connect = func(context.Context, string) (Client, error) { return s, nil }
			res, err := Run(t.Context(), Options{Target: target, Clients: 4, Rate: 50, For: 20 * time.Second, StopEarly: true}, nil)
			require.NoError(t, err)
			run, err := res.Report("")
			require.NoError(t, err)
			require.InDelta(t, seconds, run.Length, 0.1)
			require.Equal(t, defect == "none", run.OK())
		})
	}
}

// The next fault waits for ten writes, but not forever.
func TestAwaitProgress(t *testing.T) {
	for every, want := range map[time.Duration]time.Duration{300 * time.Millisecond: 3 * time.Second, time.Minute: progressTimeout} {
		synctest.Test(t, func(t *testing.T) {
			kv, began := &kvRun{}, time.Now()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go func() {
				for pause(ctx, every) {
					kv.mu.Lock()
					kv.writes++
					kv.mu.Unlock()
				}
			}()
			(&execution{clients: kv, res: &Result{}}).awaitProgress(ctx)
			require.InDelta(t, want, time.Since(began), float64(kvRetry))
		})
	}
}

func TestCoverage(t *testing.T) {
	began := time.Date(2026, 11, 23, 8, 0, 0, 0, time.UTC)
	isolate := func(server int, second time.Duration) nemesis.Fault {
		from := began.Add(second * time.Second)
		return nemesis.Fault{Kind: nemesis.Isolate, Servers: []int{server}, From: from, To: from.Add(time.Second)}
	}
	var now int64
	h := history.Recorder{Now: func() int64 { return now }}
	for _, write := range [][2]int64{{0, 1}, {0, 2}, {1, 2}, {2, 1}} { // the second, and the server
		now = write[0]*1e6 + 500
		h.Return(h.Call(history.Operation{Server: ServerID(write[1]), Op: history.Op{Kind: wire.OpSetData}}), 0, history.Result{})
	}
	res := &Result{Options: Options{Servers: 3}, Outcome: &driver.Outcome{Began: began}, Faults: []nemesis.Fault{
		isolate(1, 0), isolate(2, 1), isolate(3, 2), // nobody else accepts a write; no request reaches it
		{Kind: "pause", Unconfirmed: "it replied"},
		{Kind: powerLoss, Detail: "it needs strace"},
	}}
	tested, untested := res.coverage(&Record{History: &h.History})
	require.Regexp(t, `^\[faults: isolate \(3\), power-loss \(1\) server 1 cut off`, fmt.Sprint(tested))
	require.Regexp(t, `^\[server 2, server 3 cut off.* pauses .*lost messages \(fault loss\) a reply .* strace the disk.s cache, .* \(--disk-cache\)\]`, fmt.Sprint(untested))

	require.Contains(t, untested, "steady latency (fault latency, or --sites)")
	slow := nemesis.Fault{Kind: latency, From: began.Add(-time.Second), To: began}
	res.Faults = append([]nemesis.Fault{slow}, res.Faults...)
	require.Equal(t, "at times", res.steadyLatency())
	res.Faults[0].To = began.Add(time.Millisecond)
	tested, _ = res.coverage(&Record{History: &h.History})
	require.Contains(t, tested, "steady latency at times, with messages in flight when a server was cut off")
	res.Faults[0].Unconfirmed = "no traffic"
	require.Empty(t, res.steadyLatency())
	res.Options.Sites = Sites{time.Second}
	require.Contains(t, res.steadyLatency(), "throughout")
}

func TestNodeNamesInErrors(t *testing.T) {
	b := &execution{NodesFromZero: true, def: &definition{nodes: true}}
	const message = "cluster: server 1%s exited; its log ends:\nserver 7 is slow\ncluster: server 2%s exited"
	require.Equal(t, fmt.Sprintf(message, " (n0)", " (n1)"), b.withNodeNames(fmt.Sprintf(message, "", "")))
}

func TestSelectMessages(t *testing.T) {
	began := time.Date(2026, 11, 23, 8, 0, 0, 0, time.UTC)
	var all []maelstrom.Entry
	for i := range 1000 {
		all = append(all, maelstrom.Entry{At: began.Add(time.Duration(i) * 10 * time.Millisecond), Body: fmt.Sprint(i)})
	}
	selected := func(proof []request, most int) (got []string) {
		for _, m := range selectMessages(slices.Values(all), proof, all[900].At, began, most) {
			got = append(got, fmt.Sprint(m.Body, "/", m.Omitted, map[bool]string{true: "*"}[m.Proof]))
		}
		return got
	}
	require.Equal(t, []string{"899/0", "900/0", "901/0"}, selected(nil, 3))

	all[99].Dest, all[100].Src, all[500].Dest = "c1", "c1", "c1" // an earlier reply, the request, a late reply
	all[899].Src, all[900].Dest, all[901].Src = "c2", "c2", "c2" // the request, its reply, the next request
	proof := []request{{client: "c1", from: all[100].At}, {"c2", all[899].At, all[900].At}}
	require.Equal(t, []string{"100/0*", "101/0", "500/398*", "898/397", "899/0*", "900/0*", "901/0"}, selected(proof, 7))
}

// replica is a Client that only reads.
type replica struct{ Client }

func (replica) Write(context.Context, string, string) error { return errors.ErrUnsupported }

func TestEvidenceOfRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, target := &store{data: map[string]string{}}, Running([]string{"primary", "replica"})
		target.Connect = func(_ context.Context, address string) (Client, error) {
			return map[string]Client{"primary": s, "replica": replica{s}}[address], nil
		}
		res, err := Run(t.Context(), Options{Target: target, Clients: 4, Rate: 1000, For: time.Second}, nil)
		require.NoError(t, err)
		require.Equal(t, verdict.Valid, res.Verdict, res.Reason)
		require.Contains(t, res.Notes()[0], "1 of 2 servers accepted writes and 2 accepted reads")
		require.Contains(t, res.Notes()[1], "not tested against power loss")
		res.Faults = []nemesis.Fault{{To: res.Began.Add(time.Second / 2)}}
		require.Empty(t, res.stalled())
		res.Faults[0].To = res.Began.Add(time.Second)
		require.NotEmpty(t, res.stalled())
		res.Faults = append([]nemesis.Fault{{Kind: latency, To: res.Began}}, res.Faults...)
		require.NotEmpty(t, res.stalled())
	})
}

// electing is a Client that loses some writes, and refuses the others until an election ends.
type electing struct {
	Client
	lose *atomic.Int64
	ends time.Time
}

func (c electing) Write(ctx context.Context, key, value string) error {
	switch {
	case c.lose.Add(-1) >= 0:
		<-ctx.Done()
		return ctx.Err()
	case time.Now().Before(c.ends):
		return &maelstrom.Error{Code: 11, Text: "no leader"}
	}
	return c.Client.Write(ctx, key, value)
}

// The first election has all of the start timeout, however many requests it loses.
func TestFirstElection(t *testing.T) {
	for _, c := range []struct {
		lost     int64
		election time.Duration
		ok       bool
	}{{1, 2 * time.Second, true}, {0, 29 * time.Second, true}, {7, 29 * time.Second, true}, {0, 31 * time.Second, false}} {
		synctest.Test(t, func(t *testing.T) {
			node := electing{&store{data: map[string]string{}}, new(atomic.Int64), time.Now().Add(c.election)}
			node.lose.Store(c.lost)
			b := &execution{def: Maelstrom("node").def, res: &Result{}}
			b.Target.Connect = func(context.Context, string) (Client, error) {
				time.Sleep(time.Millisecond)
				return node, nil
			}
			service, err := b.probeKV(t.Context(), []string{"a", "b", "c"})
			if !c.ok {
				require.ErrorContains(t, err, "no server accepted")
				return
			}
			require.NoError(t, err, "%+v", c)
			require.Equal(t, kvService{3, 3}, service)
		})
	}
}
