package app

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/clitest"
	"quoll/internal/dev/triptest"
	"quoll/transport/client"
	"quoll/transport/memnet"
	"quoll/transport/wire"
)

func TestRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, network := t.TempDir(), memnet.New()
		server := clitest.RunServer(t, quoll.Config{
			DataDir: dir, ClientAddress: "s:2181", Network: network.Host("s"), NoSync: true, Logger: slog.New(slog.DiscardHandler),
		})
		require.NoError(t, server.AwaitServing(t.Context()))
		c, err := client.Dial(t.Context(), client.Options{Servers: []string{"s:2181"}, Dial: network.Host("app").Dial})
		require.NoError(t, err)
		defer c.Abandon()
		family := func(top string, parents, children int) {
			ops := []wire.MultiOp{{Op: wire.OpCreate, Path: []byte(top), ACL: wire.OpenACL}}
			for i := range parents {
				for j := -1; j <= children; j++ {
					p := strings.TrimSuffix(fmt.Sprintf("%s/p%d/n%d", top, i, j), "/n-1")
					ops = append(ops, wire.MultiOp{Op: wire.OpCreate, Path: []byte(p), Data: []byte("data"), ACL: wire.OpenACL})
				}
				ops = append(ops, wire.MultiOp{Op: wire.OpDelete, Path: ops[len(ops)-1].Path, Version: wire.AnyVersion})
			}
			for batch := range slices.Chunk(ops, 5000) {
				_, err := c.Multi(t.Context(), batch...)
				require.NoError(t, err)
			}
		}
		run := func(trips int64, line string) (out string, sent int64) {
			counted := &triptest.Network{Host: network.Host("app")}
			r := clitest.InvokeOn(t, counted, "", append([]string{"--server", "s:2181"}, strings.Fields(line)...)...)
			require.Zero(t, r.Code, "%s: %s", line, r.Err)
			t.Logf("%d round trips: %.30s", counted.Trips.Load(), line)
			require.LessOrEqual(t, counted.Trips.Load(), trips, line)
			return r.Out, counted.Bytes.Load()
		}

		family("/small", 100, 9)
		run(20, "setAcl -R /small world:anyone:cdra")
		run(20, "zkcli ls -R -w /small")
		_, sent := run(5, "tree -d 1 /small")
		require.Less(t, sent, int64(200))
		family("/zookeeper/quota/others", 200, 2)
		_, sent = run(20, "setquota -n 5000 /small/p1")
		require.Less(t, sent, int64(1000))

		family("/app", 1000, 9)
		dump := filepath.Join(t.TempDir(), "dump")
		run(100, "dump /app "+dump)
		run(100, "load --to /copy "+dump)
		backup := filepath.Join(t.TempDir(), "backup")
		require.Zero(t, clitest.Invoke(t, "", "backup", dir, backup).Code)
		run(100, "delete -r /app")
		run(100, "restore --path /app "+backup)

		family("/wide", 1, 20_000) // a fifth of the 100,000 that may take 1,000 round trips
		run(100, "delete -r /wide")
		listing, _ := run(0, "undo --path /wide "+dir)
		out, _ := run(200, regexp.MustCompile(`undo .*`).FindString(listing))
		require.Equal(t, 20_002, strings.Count(out, "create "))
	})
}
