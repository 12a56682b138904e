package znodecmd

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
	"quoll/transport"
	"quoll/tree"
)

// dumpOfParents returns a dump in which /a/0, /a/1 and so on have had the given numbers of creates,
// and each has one child left.
func dumpOfParents(creates ...int32) string {
	var b strings.Builder
	b.WriteString(`{"format":"quoll-dump","version":1,"root":"/a"}` + "\n" + `{"path":"/a"}` + "\n")
	for i, n := range creates {
		fmt.Fprintf(&b, `{"path":"/a/%d","cversion":%d,"numChildren":1}`+"\n", i, 2*n-1) // wraps, as on a server
		fmt.Fprintf(&b, `{"path":"/a/%d/child"}`+"\n", i)
	}
	fmt.Fprintf(&b, `{"znodes":%d}`+"\n", 1+2*len(creates))
	return b.String()
}

// oldLeader makes a server treat the requests that raise a counter as ZooKeeper and v0.11.0 do,
// after the first few.
type oldLeader struct {
	transport.TCP
	after atomic.Int32
}

func (n *oldLeader) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.TCP.Dial(ctx, addr)
	return oldLeaderConn{conn, n}, err
}

type oldLeaderConn struct {
	net.Conn
	network *oldLeader
}

func (c oldLeaderConn) Write(b []byte) (int, error) {
	if prefix := []byte(tree.CounterPrefix); bytes.Contains(b, prefix) && c.network.after.Add(-1) < 0 {
		b = bytes.ReplaceAll(b, prefix, bytes.ToUpper(prefix))
	}
	return c.Conn.Write(b)
}

func TestLoadContinuesEveryCounter(t *testing.T) {
	s := against(t, startStandalone(t))
	counters := []int32{1, 2, 150_000, math.MaxInt32 - 2}
	for range 2 {
		r := s.load(dumpOfParents(counters...))
		require.Zero(t, r.Code, r.Err)
		require.Empty(t, r.Err)
	}
	require.Zero(t, s.load(dumpOfParents(1, 1, 7)).Code, "lower counters change nothing")
	for i, n := range counters {
		require.Equal(t, fmt.Sprintf("/a/%d/n-%010d\n", i, n), s.Must(fmt.Sprintf("create -s /a/%d/n-", i)))
	}
}

func TestLoadRefusesToRepeatNumbersUnderAnOldLeader(t *testing.T) {
	s := against(t, startStandalone(t))
	load := func(dump string, flags ...string) clitest.Result {
		return clitest.InvokeOn(t, new(oldLeader), dump, append([]string{"load", "--server", s.Server}, flags...)...)
	}
	dump := dumpOfParents(100_001, 100_002) // the first catches up only thanks to its child
	for _, r := range []clitest.Result{load(dump), load(dump, "--dry-run")} {
		require.Equal(t, 1, r.Code)
		require.Contains(t, r.Err, "would repeat: /a/1 continues at 1, but had reached 100002 (the leader is")
		require.NotContains(t, r.Err, "/a/0")
	}
	r := load(dumpOfParents(slices.Repeat([]int32{100_001}, 11)...))
	require.Equal(t, 1, strings.Count(r.Err, "continues at"), "the limit for all parents")
	require.Equal(t, "zookeeper\n", s.Must("ls /"))

	r = load(dump, "--allow-repeated-sequences")
	require.Zero(t, r.Code, r.Err)
	require.Equal(t, 1, strings.Count(r.Err, "may repeat: /a/1 "), r.Err)
	require.Equal(t, "/a/0/n-0000100001\n", s.Must("create -s /a/0/n-"))
	require.Equal(t, "/a/1/n-0000000001\n", s.Must("create -s /a/1/n-"))
}

func TestLoadFailsIfAnOldLeaderTakesOver(t *testing.T) {
	s, network := against(t, startStandalone(t)), new(oldLeader)
	network.after.Store(2) // the probes of both passes
	r := clitest.InvokeOn(t, network, dumpOfParents(150_000), "load", "--server", s.Server)
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "the leader may have changed")
	require.Zero(t, s.load(dumpOfParents(150_000)).Code)
	require.Equal(t, "/a/0/n-0000150000\n", s.Must("create -s /a/0/n-"))
}

func TestLoadFailsWhereACounterIsHeldBack(t *testing.T) {
	s := against(t, clitest.StartServer(t, func(c *quoll.Config) { c.EnforceQuota = true }))
	require.Zero(t, s.load(dumpOfParents(1)).Code)
	s.Must("setquota -N 2 /a/0")
	r := s.load(dumpOfParents(150_000))
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "quota")

	s.Must("delquota /a/0")
	s.Must("setAcl /a/0 world:anyone:cdrw")
	protected := func(n int32) string {
		return strings.Replace(dumpOfParents(n), `"numChildren"`, `"acl":["world:anyone:cdrw"],"numChildren"`, 1)
	}
	r = s.load(protected(150_000))
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, "needs the admin permission")
	require.Zero(t, s.load(protected(700)).Code, "counting needs no such permission")
	require.Equal(t, "/a/0/n-0000000700\n", s.Must("create -s /a/0/n-"))
}
