package testcmd

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/clitest"
	"quoll/transport/memnet"
	"quoll/transport/wire"
)

const ms = time.Millisecond

// benchRoot holds the znodes of all runs.
const benchRoot = "/quoll-bench"

// fake is a server that takes a millisecond for each reply, in virtual time, so what a command
// achieves within its --duration does not depend on the machine's load.
type fake struct {
	*clitest.FakeServer
	host *memnet.Host
}

func withFake(t *testing.T, test func(*testing.T, *fake)) {
	synctest.Test(t, func(t *testing.T) {
		host := memnet.New().Host("fake")
		l, err := host.Listen("fake:2181")
		require.NoError(t, err)
		defer time.Sleep(time.Second) // for the last replies
		test(t, &fake{clitest.StartFakeOn(t, slowListener{l}), host})
	})
}

type slowListener struct{ net.Listener }

func (l slowListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return slowConn{conn}, err
}

type slowConn struct{ net.Conn }

func (c slowConn) Write(b []byte) (int, error) {
	time.Sleep(ms)
	return c.Conn.Write(b)
}

// bench runs the command against a fake server and returns its report.
func bench(t *testing.T, f *fake, args ...string) *measure.Report {
	args = append([]string{"bench", "--servers=" + f.Addr, "--json=-", "--warmup=20ms", "--duration=200ms", "--keys=20", "--conns=2", "--inflight=8"}, args...)
	r := clitest.InvokeOn(t, f.host, "", args...)
	require.Zero(t, r.Code, r.Err)
	require.Empty(t, r.Err)
	report := new(measure.Report)
	require.NoError(t, json.Unmarshal([]byte(r.Out), report))
	require.Zero(t, report.Total.Failed, report.Errors)
	return report
}

func TestBenchMixes(t *testing.T) {
	withFake(t, func(t *testing.T, f *fake) {
		r := bench(t, f, "--duration=1s", "--mix=set=1,get=2,exists=1,ls=1,sync=1,syncget=1,create+delete=1,create=1")
		require.Len(t, r.Ops, int(measure.NumKinds)-2, "all but Session and Multi")
		for _, o := range r.Ops {
			require.Positive(t, o.Acked, o.Op)
			require.Positive(t, o.Latency.Max, o.Op)
			require.GreaterOrEqual(t, o.Latency.P99, o.Latency.P50, o.Op)
		}
		require.Equal(t, []string{"set", "create", "delete", "get", "exists", "ls", "sync", "syncget"}, opNames(r))
		require.InDelta(t, 1, r.Seconds, 1e-9)
		require.Positive(t, f.Counted(wire.OpSync))
		require.False(t, f.Has(benchRoot), "a run leaves nothing behind")
		require.EqualValues(t, f.Sessions, f.Counted(wire.OpCloseSession))
	})
}

func opNames(r *measure.Report) (names []string) {
	for _, o := range r.Ops {
		names = append(names, o.Op)
	}
	return names
}

func TestBenchKeepsAndWritesJSON(t *testing.T) {
	withFake(t, func(t *testing.T, f *fake) {
		file := filepath.Join(t.TempDir(), "report.json")
		r := clitest.InvokeOn(t, f.host, "", "bench", "--servers="+f.Addr, "--json="+file, "--keep", "--conns=1", "--keys=5", "--warmup=0s", "--duration=500ms")
		require.Zero(t, r.Code, r.Err)
		require.Contains(t, r.Out, "longest gap between acknowledgements")
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		var report measure.Report
		require.NoError(t, json.Unmarshal(text, &report))
		require.Equal(t, []string{"set"}, opNames(&report))
		require.True(t, f.Has(benchRoot+"/"))
	})
}

func TestBenchFill(t *testing.T) {
	withFake(t, func(t *testing.T, f *fake) {
		r := bench(t, f, "--fill=1001", "--conns=3")
		require.EqualValues(t, 1001, r.Total.Acked)
		require.Equal(t, []string{"create"}, opNames(r))
		require.Positive(t, r.Total.Rate)
		require.Equal(t, "fill=1001", r.Mix)
		made := regexp.MustCompile(`/c\d+/n[^/]*$`)
		require.Len(t, slices.DeleteFunc(f.Paths(), func(p string) bool { return !made.MatchString(p) }), 1001)
	})
}

// A run that did less than it was asked to prints its report and fails.
func TestBenchShortfall(t *testing.T) {
	withFake(t, func(t *testing.T, f *fake) {
		r := clitest.InvokeOn(t, f.host, "", "bench", "--servers="+f.Addr+",fake:2999", "--conns=2", "--keys=5", "--warmup=0s", "--duration=50ms")
		require.Equal(t, 1, r.Code)
		require.Contains(t, r.Out, "rate/s")
		require.Contains(t, r.Err, "fake:2999 accepted no connection")
	})
	require.ErrorContains(t, (&benchCmd{Fill: 3}).shortfall(&measure.Report{Total: measure.OpReport{Acked: 2}}), "2 of 3")
}

// An open loop starts what is due, no more: the rate is the asked one, not what would go.
func TestBenchOpenLoop(t *testing.T) {
	withFake(t, func(t *testing.T, f *fake) {
		r := bench(t, f, "--rate=1000", "--mix=get", "--duration=300ms")
		require.EqualValues(t, 300, r.Total.Latency.Count)
		require.LessOrEqual(t, r.Total.Acked, int64(300+20), "those due in the warm-up may be answered in the window")
		require.InDelta(t, 1000, r.OpenLoop, 1e-9)
	})
}

// The writer of --gap goes on over lost connections and over a lost session.
func TestBenchGap(t *testing.T) {
	withFake(t, func(t *testing.T, f *fake) {
		done := make(chan clitest.Result)
		go func() {
			done <- clitest.InvokeOn(t, f.host, "", "bench", "--servers="+f.Addr, "--json=-", "--gap", "--duration=1s")
		}()
		require.Eventually(t, func() bool { return f.Counted(wire.OpSetData) > 10 }, 5*time.Second, ms)
		f.Drop()
		before := f.Counted(wire.OpSetData)
		require.Eventually(t, func() bool { return f.Counted(wire.OpSetData) > before+10 }, 5*time.Second, ms)
		f.Mu.Lock()
		f.Expire = true
		f.Mu.Unlock()
		f.Drop()
		r := <-done
		require.Zero(t, r.Code, r.Err)
		var report measure.Report
		require.NoError(t, json.Unmarshal([]byte(r.Out), &report))
		require.Equal(t, 1, report.Conns*report.Inflight)
		require.Positive(t, report.LongestGap)
		require.Greater(t, report.Total.Acked, int64(20))
		require.LessOrEqual(t, report.Total.Failed, int64(4))
	})
}

// When the servers are gone by the end of a run, its report stands, and what stays behind is told
// of once, with what to do about it.
func TestBenchCannotCleanUp(t *testing.T) {
	withFake(t, func(t *testing.T, f *fake) {
		f.DieAt = wire.OpGetChildren // which removing the znodes begins with
		r := clitest.InvokeOn(t, f.host, "", "bench", "--servers="+f.Addr, "--json=-", "--conns=2", "--keys=5", "--warmup=0s", "--duration=500ms", "--timeout=200ms")
		require.Zero(t, r.Code, r.Err)
		var report measure.Report
		require.NoError(t, json.Unmarshal([]byte(r.Out), &report))
		require.Positive(t, report.Total.Acked)
		require.Equal(t, 1, strings.Count(r.Err, "\n"), r.Err)
		require.Contains(t, r.Err, benchRoot+"/")
		require.Contains(t, r.Err, "could not remove")
		require.Contains(t, r.Err, "quoll delete --recursive")
	})
}
