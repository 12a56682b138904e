package opscmd

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/internal/platform"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/transport"
	"quoll/transport/client"
)

// patients starts three servers on disks in memory. change may alter the configuration of each.
func patients(t *testing.T, change func(i int, cfg *quoll.Config)) (servers []*quoll.Server, hosts string) {
	t.Helper()
	configs := clitest.Ensemble(t, 3, "/data")
	var addresses []string
	for i := range configs {
		cfg := &configs[i]
		cfg.FS, cfg.PreAllocSize = vfs.NewMem(), 1<<20
		cfg.Logger = slog.New(slog.NewTextHandler(t.Output(), nil)).With("server", i+1)
		if change != nil {
			change(i, cfg)
		}
		s, err := quoll.Start(t.Context(), *cfg)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Shutdown(context.WithoutCancel(t.Context()))) })
		servers, addresses = append(servers, s), append(addresses, s.ClientAddr())
	}
	return servers, strings.Join(addresses, ",")
}

// diagnosis is what the doctor says of servers: the first line of each finding, with the names s1, s2, s3 for the servers.
func diagnosis(t *testing.T, hosts string, flags ...string) (facts []string) {
	t.Helper()
	r := clitest.Invoke(t, "", append([]string{"doctor", "--server", hosts}, flags...)...)
	for i, host := range strings.Split(hosts, ",") {
		r.Out = strings.ReplaceAll(r.Out, host, fmt.Sprintf("s%d", i+1))
	}
	for line := range strings.Lines(r.Out) {
		if !strings.HasPrefix(line, " ") {
			facts = append(facts, strings.TrimSpace(line))
		}
	}
	require.Regexp(t, `^(.*: Quoll v\S+\n)?$`, r.Err)
	if strings.HasSuffix(r.Out, "no problems found\n") {
		require.Zero(t, r.Code)
	} else {
		require.Equal(t, cli.ExitFailure, r.Code)
		require.Equal(t, 2*len(facts), strings.Count(r.Out, "\n    "), r.Out)
	}
	return facts
}

// finds demands a diagnosis, a pattern for each line. When other tests use the machine it has problems of its own, so the doctor is asked
// again until they are over: what it looks at covers two minutes.
func finds(t *testing.T, hosts string, want ...string) {
	t.Helper()
	matches := func(said []string) bool {
		return slices.EqualFunc(said, want, func(line, pattern string) bool { return regexp.MustCompile(pattern).MatchString(line) })
	}
	said := diagnosis(t, hosts, "--timeout=30s")
	for range 15 {
		if matches(said) {
			return
		}
		time.Sleep(10 * time.Second)
		said = diagnosis(t, hosts, "--timeout=30s")
	}
	require.True(t, matches(said), "it says %q, and should say %q", said, want)
}

// Servers that have just been started, and may not serve yet, are healthy.
func TestDoctorFindsNothing(t *testing.T) {
	_, hosts := patients(t, nil)
	finds(t, hosts, "^3 servers: no problems found$")
	finds(t, clitest.StartServer(t, func(cfg *quoll.Config) { cfg.FourLetterWords = []string{"*"} }), "^one server: no problems found$")
}

// A server that refuses words is judged by the others, and the user learns how to allow them.
func TestDoctorWithoutWords(t *testing.T) {
	server := clitest.StartServer(t)
	r := clitest.Invoke(t, "", "doctor", server)
	const checks = "disks, memory, certificates, clocks, clients and settings"
	require.Equal(t, clitest.Result{
		Out: "one server: no problems found, but some checks were skipped: " + checks + "\n",
		Err: server + ": Quoll " + cli.Release() + "\n" + server + ": mntr is not in the whitelist, so " + checks + " were not examined." +
			" To allow it, set 4lw.commands.whitelist=srvr,mntr,conf in zoo.cfg and restart.\n",
	}, r)
}

// smallDisk has little room.
type smallDisk struct{ vfs.FS }

func (smallDisk) Free(string) (uint64, error) { return 200 << 20, nil }

// slowDisk takes a while for each fsync, and counts those of the log.
func slowDisk(fs vfs.FS, syncs *atomic.Int64) vfs.FS {
	return vfs.NewFault(fs, func(op vfs.Op) vfs.Effect {
		if op.Kind == vfs.OpSync {
			time.Sleep(70 * time.Millisecond)
			if !strings.HasSuffix(op.Name, datafiles.Committed) {
				syncs.Add(1)
			}
		}
		return vfs.Effect{}
	})
}

// Each of these problems gets its diagnosis, in servers that have it.
func TestDoctorFindsProblems(t *testing.T) {
	t.Parallel() // the doctor waits most of the time
	var syncs atomic.Int64
	for name, c := range map[string]struct {
		change func(*quoll.Config) // of the third server
		strain func(*testing.T, *client.Client)
		want   string
	}{
		"slow disk": {
			change: func(cfg *quoll.Config) { cfg.FS = slowDisk(cfg.FS, &syncs) },
			strain: func(t *testing.T, c *client.Client) {
				for syncs.Store(0); syncs.Load() < 16; { // the writes do not wait for this disk
					_, err := c.SetData(t.Context(), "/", nil, -1)
					require.NoError(t, err)
				}
			},
			want: `^s3: slow disk: a write to the log takes \d+ ms$`,
		},
		"small disk": {
			change: func(cfg *quoll.Config) { cfg.FS = smallDisk{cfg.FS} },
			want:   `^s3: the disk is nearly full: 200 MiB free for dataDir and dataLogDir$`,
		},
		"other settings": {
			change: func(cfg *quoll.Config) { cfg.SyncLimit = 9 },
			want:   `^s3: has different settings: syncLimit=9, others have 5$`,
		},
		"other settings that conf does not show": {
			change: func(cfg *quoll.Config) { cfg.MaxBuffer = 5 << 20 },
			want:   `^s3: has different settings: jute.maxbuffer=5242880, others have 1048575$`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers, hosts := patients(t, func(i int, cfg *quoll.Config) {
				if i == 2 && c.change != nil {
					c.change(cfg)
				}
			})
			clitest.AwaitServing(t, servers)
			if c.strain != nil {
				user, err := client.Dial(t.Context(), client.Options{Servers: []string{servers[2].ClientAddr()}})
				require.NoError(t, err)
				c.strain(t, user)
				require.NoError(t, user.Close(t.Context()))
			}
			finds(t, hosts, c.want)
		})
	}
}

// lateNetwork delivers what comes over the connections that are made through it after a while.
type lateNetwork struct {
	transport.TCP
	delay atomic.Int64 // in ns
}

// Dial implements transport.Network.
func (n *lateNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.TCP.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	late := &lateConn{Conn: conn, network: n, underWay: make(chan parcel, 1<<10)}
	go late.receive()
	return late, nil
}

type lateConn struct {
	net.Conn
	network  *lateNetwork
	underWay chan parcel
	here     parcel
}

type parcel struct {
	came time.Time
	data []byte
	err  error // behind the data
}

func (c *lateConn) receive() {
	for p := (parcel{}); p.err == nil; c.underWay <- p {
		b := make([]byte, 4<<10)
		n, err := c.Conn.Read(b)
		p = parcel{time.Now(), b[:n], err}
	}
}

// Read implements net.Conn.
func (c *lateConn) Read(b []byte) (int, error) {
	for len(c.here.data) == 0 {
		if c.here.err != nil {
			return 0, c.here.err
		}
		c.here = <-c.underWay
		time.Sleep(time.Until(c.here.came.Add(time.Duration(c.network.delay.Load())))) // this is the network's delay
	}
	n := copy(b, c.here.data)
	c.here.data = c.here.data[n:]
	return n, nil
}

// A server with a bad way to its leader is behind, and nothing else is wrong.
func TestDoctorFindsLag(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in real time")
	}
	t.Parallel()
	network := &lateNetwork{}
	servers, hosts := patients(t, func(i int, cfg *quoll.Config) {
		if i == 2 {
			cfg.Network = network
		}
		cfg.SyncLimit = 30
		cfg.Servers = slices.Clone(cfg.Servers)
		cfg.Servers[2].Observer = true // it does not lead
	})
	clitest.AwaitServing(t, servers)
	user, err := client.Dial(t.Context(), client.Options{Servers: []string{servers[0].ClientAddr()}})
	require.NoError(t, err)
	network.delay.Store(int64(6 * time.Second))
	_, err = user.SetData(t.Context(), "/", nil, -1)
	require.NoError(t, err)
	writing, stop := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		var fault error
		for writing.Err() == nil && fault == nil {
			_, fault = user.SetData(t.Context(), "/", nil, -1)
		}
		done <- fault
	}()
	finds(t, hosts, `^s3: is more than a second behind the others: [\d,]+ transactions$`)
	stop()
	require.NoError(t, <-done)
	require.NoError(t, user.Close(t.Context()))
}

// Without its followers a leader is told from one that is alone, and a process that is stopped from one that has ended.
func TestDoctorFindsWhoIsMissing(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in real time")
	}
	t.Parallel()
	specs := clitest.Ensemble(t, 3, "")[0].Servers
	lines := ""
	for _, s := range specs {
		lines += fmt.Sprintf("server.%v=%s\n", s.ID, s.LinkAddress()+fmt.Sprintf(":%d", s.ElectionPort))
	}
	var all []*clitest.Process
	var addresses []string
	for i := range specs {
		port, dir := clitest.FreePort(t), t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), fmt.Append(nil, i+1), 0o644))
		all = append(all, clitest.StartProcess(t, "serve", clitest.ZooCfg(t, fmt.Sprintf(
			"dataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\ntickTime=1000\ninitLimit=10\nsyncLimit=5\n4lw.commands.whitelist=*\n%s", dir, port, lines))))
		addresses = append(addresses, fmt.Sprintf("127.0.0.1:%d", port))
	}
	for _, p := range all {
		p.Await(t, "clients are served")
	}
	hosts := strings.Join(addresses, ",")
	require.NoError(t, all[1].Process.Signal(platform.SIGSTOP))
	finds(t, hosts, "^s2: accepts connections but does not respond: no response within")
	require.NoError(t, all[1].Process.Kill())
	require.Error(t, all[1].Wait())
	finds(t, hosts, "^s2: cannot be reached: connection refused$")
	require.NoError(t, all[0].Process.Kill())
	require.Error(t, all[0].Wait())
	said := diagnosis(t, hosts)
	for len(said) < 3 { // the last one serves until it misses the others
		said = diagnosis(t, hosts)
	}
	require.Equal(t, []string{
		"s3: no quorum: the voters [1 2] cannot be reached",
		"s1: cannot be reached: connection refused",
		"s2: cannot be reached: connection refused",
	}, said)
}
