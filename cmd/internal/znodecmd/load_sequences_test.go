package znodecmd

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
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

func TestLoadPredictsWhichSequenceNumbersRepeat(t *testing.T) {
	s := against(t, startStandalone(t))
	dump := dumpOfParents(100_001, 100_002, math.MaxInt32-1) // the first catches up only thanks to its child
	dry := s.load(dump, "--dry-run")
	require.Zero(t, dry.Code, dry.Err)
	require.NotContains(t, dry.Err, "/a/0")
	require.Contains(t, dry.Err, "sequence numbers may repeat: /a/1 continues at 1, but had reached 100002\n")
	require.Contains(t, dry.Err, "sequence numbers may repeat: /a/2 continues at 1, but had reached 2147483646\n")
	require.Contains(t, dry.Err, "ClickHouse")
	require.Equal(t, "zookeeper\n", s.Must("ls /"))

	loaded := s.load(dump)
	require.Zero(t, loaded.Code, loaded.Err)
	require.Equal(t, dry.Err, loaded.Err)
	require.Equal(t, dry.Err, s.load(dump, "--dry-run").Err, "the znodes exist now")
	require.Equal(t, "/a/0/n-0000100001\n", s.Must("create -s /a/0/n-"))
	require.Equal(t, "/a/1/n-0000000001\n", s.Must("create -s /a/1/n-"))
}

func TestLoadPredictsTheLimitForAllParents(t *testing.T) {
	dump := dumpOfParents(slices.Repeat([]int32{100_001}, 11)...)
	r := against(t, startStandalone(t)).load(dump, "--dry-run")
	require.Equal(t, 1, strings.Count(r.Err, "continues at"), r.Err)
}

func TestLoadWarnsOfSequenceNumbersBeforeItWrites(t *testing.T) {
	s := against(t, startStandalone(t))
	s.Must("setAcl / world:anyone:r") // the first write fails
	r := s.load(dumpOfParents(150_000))
	require.NotZero(t, r.Code)
	require.Contains(t, r.Err, "sequence numbers may repeat: /a/0 ")
}
