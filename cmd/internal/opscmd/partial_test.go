package opscmd

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// Apache ZooKeeper's response to mntr grows with the number of top-level znodes.
func TestServerWithEndlessMetricsIsUp(t *testing.T) {
	line := "zk_cnt_" + strings.Repeat("a", 1<<20) + "_read_per_namespace\t1\n"
	for why, pause := range map[string]time.Duration{"larger than 64 MiB": 0, "--timeout": time.Second} {
		synctest.Test(t, func(t *testing.T) {
			host := wordHost(t, func(word string, conn net.Conn) {
				_, err := io.WriteString(conn, map[string]string{
					"srvr": "Zookeeper version: 3.9.3\nZxid: 0x1\nMode: standalone\nNode count: 5\n",
					"mntr": "zk_watch_count\t7\nzk_open_file_descriptor_count\t99\nzk_max_file_descriptor_count\t100\n",
					"conf": "tickTime=2000\n",
					"cons": "\n",
				}[word])
				for word == "mntr" && err == nil {
					_, err = io.WriteString(conn, line)
					time.Sleep(pause)
				}
			})
			r := clitest.InvokeOn(t, host, "", "doctor", "--timeout=3500ms")
			require.Regexp(t, `^\S+ 99 of 100 file descriptors(.*\n){3}1 problem found.* the remaining metrics`, r.Out)
			require.Regexp(t, "mntr.*"+why, r.Err)
			require.NotContains(t, r.Err, "whitelist")

			r = clitest.InvokeOn(t, host, "", "top", "--timeout=3500ms", "--json")
			require.Zero(t, r.Code, r.Err)
			require.Contains(t, r.Out, `"watches":7`)
			require.Regexp(t, "mntr.*"+why, r.Err)
			time.Sleep(time.Minute) // lets the server notice the closed connection
		})
	}
}
