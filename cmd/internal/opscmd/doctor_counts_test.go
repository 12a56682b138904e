package opscmd

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// replica imitates a ZooKeeper follower that allows only srvr. state gives its nth reply.
func replica(t *testing.T, state func(n int) (zxid, znodes int)) string {
	n := 0
	return clitest.ConnServer(t, func(conn net.Conn) {
		word := make([]byte, 4)
		io.ReadFull(conn, word)
		if string(word) != "srvr" {
			fmt.Fprintf(conn, "%s is not executed because it is not in the whitelist.\n", word)
			return
		}
		zxid, znodes := state(n)
		n++
		fmt.Fprintf(conn, "Zookeeper version: 3.5.10\nZxid: %#x\nMode: follower\nNode count: %d\n", zxid, znodes)
	})
}

func TestDoctorComparesZooKeepers(t *testing.T) {
	for name, c := range map[string]struct {
		zxid func(n int) int
		want string
	}{
		"idle":   {func(int) int { return 7 }, "%s: its znode count at zxid 0x7 is 16, but that of %s is 17\n"},
		"writes": {func(n int) int { return (n + 1) / 2 }, "%s: its znode count at zxid 0x3 is 12, but that of %s is 13\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var hosts []string
			for _, base := range []int{10, 10, 9} {
				hosts = append(hosts, replica(t, func(n int) (int, int) { return c.zxid(n), base + c.zxid(n) }))
			}
			r := clitest.Invoke(t, "", "doctor", "--timeout=1m", strings.Join(hosts, ","))
			require.Equal(t, cli.ExitFailure, r.Code, r)
			require.Contains(t, r.Out, fmt.Sprintf(c.want, hosts[2], hosts[0]))
			require.Contains(t, r.Out, "1 problem found")
		})
	}
}

// Under constant writes, every reply of one server has the count of the next zxid.
func TestDoctorToleratesTornReplies(t *testing.T) {
	exact := replica(t, func(n int) (int, int) { return 1 + n, 10 + n })
	torn := replica(t, func(n int) (int, int) { return 1 + n, 11 + n })
	r := clitest.Invoke(t, "", "doctor", exact+","+torn)
	require.Zero(t, r.Code, r)
	require.Contains(t, r.Err, "znode counts were not examined")
}
