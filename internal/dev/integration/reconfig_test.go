package integration

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/config"
	"quoll/log/vfs"
	"quoll/transport"
	"quoll/transport/admin"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// line is the server.N line of a server as clients write it.
func line(i int, role string) string {
	return fmt.Sprintf("server.%d=%s:2888:3888:%s;%s:2181", i+1, host(i), role, host(i))
}

func joining(lines ...string) wire.ReconfigRequest {
	return wire.ReconfigRequest{Joining: []byte(strings.Join(lines, ",")), ConfigID: -1}
}

func leaving(ids ...string) wire.ReconfigRequest {
	return wire.ReconfigRequest{Leaving: []byte(strings.Join(ids, ",")), ConfigID: -1}
}

// knowsUpTo gives each server a configuration that lists those up to itself, as an operator writes them when an ensemble grows.
func knowsUpTo(cfg *quoll.Config) {
	cfg.ReconfigEnabled, cfg.SkipACL = true, true
	specs := cfg.Servers
	cfg.Servers = nil
	for _, s := range specs {
		if s.ID <= cfg.MyID {
			s.ClientAddress = s.Host + ":2181"
			cfg.Servers = append(cfg.Servers, s)
		}
	}
}

// An ensemble grows from one server to three, changes its leader's role, and shrinks to one again, by requests of a client who
// stays connected. Watchers are told, and a restart knows the newest list.
func TestClientChangesTheEnsemble(t *testing.T) {
	inEnsemble(t, 3, 0, knowsUpTo, func(e *ensemble) {
		c := e.dial(client.Options{}, 0)
		text, _, err := c.WatchData(e.ctx, "/zookeeper/config")
		require.NoError(t, err)
		require.Equal(t, line(0, "participant"), strings.Split(string(text), "\nversion=")[0])

		text, stat, err := c.Reconfig(e.ctx, joining(line(1, "participant")))
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf("%s\n%s\nversion=%x", line(0, "participant"), line(1, "participant"), uint64(stat.Mzxid)), string(text))
		_, _, err = c.Reconfig(e.ctx, joining(line(2, "participant")))
		require.NoError(t, err)

		e.stop(0)
		e.await("the others go on", func() bool { return e.status(1).Mode == admin.ModeLeader || e.status(2).Mode == admin.ModeLeader })
		e.start(0)
		e.awaitServing()
		_, _, err = c.Create2(e.ctx, "/before", nil, nil, wire.Persistent)
		require.NoError(t, err)
		shown, _, err := c.Data(e.ctx, "/zookeeper/config")
		require.NoError(t, err)
		require.Equal(t, 3, strings.Count(string(shown), "participant"), "the restarted server knows the newest list, not that of its configuration")

		leader := e.leader()
		_, _, err = c.Reconfig(e.ctx, leaving(fmt.Sprint(leader+1)))
		require.NoError(t, err, "the leader removes itself")
		e.otherLeader(leader)
		_, _, err = c.Reconfig(e.ctx, joining(line(leader, "observer")))
		require.NoError(t, err)
		_, _, err = c.Create2(e.ctx, "/after", nil, nil, wire.Persistent)
		require.NoError(t, err)
		e.converge()
	})
}

// Kubernetes operators start a new server as an observer, remove it, and add it as a voter. Their
// servers may all have the same loopback client address.
func TestRemovedObserverCanBecomeAVoter(t *testing.T) {
	inEnsemble(t, 1, 1, knowsUpTo, func(e *ensemble) {
		c := e.dial(client.Options{}, 0)
		_, _, err := c.Reconfig(e.ctx, joining(line(1, "observer")))
		require.NoError(t, err)
		e.stop(1) // as a guest, it may have begun to follow
		e.start(1)
		e.awaitServing()
		_, _, err = c.Reconfig(e.ctx, joining(line(1, "participant")))
		require.ErrorIs(t, err, wire.NewConfigNoQuorum, "an observer cannot acknowledge its promotion")
		time.Sleep(time.Second) // virtual
		_, _, err = c.Reconfig(e.ctx, leaving("2"))
		require.NoError(t, err)
		time.Sleep(time.Second)
		_, _, err = c.Reconfig(e.ctx, joining(line(1, "participant")))
		require.NoError(t, err)
		_, _, err = c.Reconfig(e.ctx, joining("server.3=s3:2888:3888:observer;127.0.0.1:2181", "server.4=s4:2888:3888:observer;127.0.0.1:2181"))
		require.NoError(t, err)
		e.converge()
	})
}

// Canonical's charm starts the second server as an observer, and then names it as a voter.
func TestGuestObserverCanBecomeTheSecondVoter(t *testing.T) {
	inEnsemble(t, 1, 1, knowsUpTo, func(e *ensemble) {
		time.Sleep(time.Second) // virtual
		list, _, err := e.dial(client.Options{}, 0).Reconfig(e.ctx, joining(line(1, "participant")))
		require.NoError(t, err)
		require.Equal(t, 2, strings.Count(string(list), "participant"))
		e.converge()
	})
}

// Curator connects to the client addresses in the membership, so closed ports must be able to leave it.
func TestListWithoutClientAddressesWithdrawsThem(t *testing.T) {
	address := "0.0.0.0:2181"
	adjust := func(cfg *quoll.Config) {
		cfg.Servers = slices.Clone(cfg.Servers)
		for i := range cfg.Servers {
			cfg.Servers[i].ClientAddress = address
		}
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		address = ""
		for i := range e.servers {
			e.stop(i)
			e.start(i)
			time.Sleep(5 * time.Second) // virtual
			list, _ := dataOf(t, e.session(i).requireOK(1, wire.OpGetData, plain("/zookeeper/config")))
			require.Equal(t, i == 0, strings.Contains(list, "2181"), list)
		}
	})
}

func TestTLSPortChangesByReconfig(t *testing.T) {
	k := newKeys(t)
	k.issue(t, "s1", "s1")
	settings := k.settings("s1")
	adjust := func(cfg *quoll.Config) {
		cfg.ReconfigEnabled, cfg.SkipACL = true, true
		cfg.SecureClientAddress, cfg.ClientTLS = host(int(cfg.MyID)-1)+":2281", settings
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		c, change := e.dial(client.Options{}, 0), joining("1=s1:2888:3888;2181;2282")
		list, _, err := c.Reconfig(e.ctx, change)
		require.NoError(t, err)
		require.NotContains(t, string(list), "2282")
		e.converge()
		conn, err := e.net.Host("probe").Dial(e.ctx, "s1:2282")
		require.NoError(t, err)
		conn.Close()
	})
}

// trickle is a network on which a server reads only so many bytes at a time from those that it dials, which takes time. With a few bytes
// each message of a leader is handled alone.
type trickle struct {
	transport.Network
	bytes int
}

func (n trickle) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := n.Network.Dial(ctx, addr)
	return trickling{c, n.bytes}, err
}

type trickling struct {
	net.Conn
	bytes int
}

func (c trickling) Read(b []byte) (int, error) {
	time.Sleep(10 * time.Microsecond)
	return c.Conn.Read(b[:min(len(b), c.bytes)])
}

// The configurations name all five servers from the beginning, and nobody changes them. So they undo no change that a client has asked
// for: not when there is another leader, and not after restarts.
func TestOldListsUndoNothing(t *testing.T) {
	adjust := func(cfg *quoll.Config) {
		cfg.ReconfigEnabled, cfg.SkipACL, cfg.Network = true, true, trickle{cfg.Network, 8}
	}
	inEnsemble(t, 5, 0, adjust, func(e *ensemble) {
		c := e.dial(client.Options{}, 0, 1, 2, 3, 4)
		members := func() int {
			text, _, err := c.Data(e.ctx, "/zookeeper/config")
			require.NoError(t, err)
			return strings.Count(string(text), "participant")
		}
		leader := e.leader()
		var others []string
		for i := range e.servers {
			if i != leader && len(others) < 3 {
				others = append(others, fmt.Sprint(i+1))
			}
		}
		for _, leave := range [][]string{others, {fmt.Sprint(leader + 1)}} {
			_, _, err := c.Reconfig(e.ctx, leaving(leave...))
			require.NoError(t, err)
		}
		e.otherLeader(leader)
		time.Sleep(time.Minute)
		require.Equal(t, 1, members())
		for i := range e.servers {
			e.stop(i)
			e.start(i)
			e.awaitServing()
		}
		time.Sleep(time.Minute)
		require.Equal(t, 1, members())
	})
}

// What is wrong with a request is told by ZooKeeper's code, and nothing changes.
func TestReconfigIsRefused(t *testing.T) {
	var log logRecorder
	adjust := func(cfg *quoll.Config) {
		cfg.Logger = log.logger()
		cfg.ReconfigEnabled, cfg.SuperDigest = true, "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		c := e.dial(client.Options{}, e.follower())
		refused := func(r wire.ReconfigRequest, code wire.Code) {
			t.Helper()
			_, _, err := c.Reconfig(e.ctx, r)
			require.ErrorIs(t, err, code)
			synctest.Wait()
			require.Len(t, log.with("membership change or leadership transfer was refused"), 1, "the log says why")
		}
		refused(leaving("3"), wire.NoAuth)
		require.NoError(t, c.Auth(e.ctx, "digest", []byte("super:test")))
		before, _, err := c.Data(e.ctx, "/zookeeper/config")
		require.NoError(t, err)
		var version int64
		_, err = fmt.Sscanf(string(before[strings.LastIndex(string(before), "version="):]), "version=%x", &version)
		require.NoError(t, err)
		refused(wire.ReconfigRequest{Leaving: []byte("3"), ConfigID: version + 1}, wire.BadVersion)
		for _, bad := range []string{"server.4", "server.4=s4:2888", "server.4=s4:2888:3888", "x=s4:1:2;3", "server.4=s4:0:1;2", "server.4=s1:2888:3888;2181", "server.4=s4:1:2:boss;3"} {
			refused(joining(bad), wire.BadArguments)
		}
		refused(leaving("1", "2", "3"), wire.BadArguments)
		refused(leaving("the third"), wire.BadArguments)
		refused(wire.ReconfigRequest{NewMembers: []byte{}, ConfigID: -1}, wire.BadArguments)
		refused(wire.ReconfigRequest{NewMembers: []byte(line(0, "participant") + "\n" + line(0, "observer")), ConfigID: -1}, wire.BadArguments)
		refused(joining(line(3, "participant"), line(4, "participant"), line(5, "participant")), wire.NewConfigNoQuorum)
		after, _, err := c.Data(e.ctx, "/zookeeper/config")
		require.NoError(t, err)
		require.Equal(t, string(before), string(after))
		_, _, err = c.Reconfig(e.ctx, wire.ReconfigRequest{Leaving: []byte("3"), ConfigID: version})
		require.NoError(t, err)
	})
}

// Requests behind a reconfig are answered behind it, also when the leader goes in the middle of the change.
func TestReconfigSurvivesItsLeader(t *testing.T) {
	inEnsemble(t, 5, 0, func(cfg *quoll.Config) { cfg.ReconfigEnabled, cfg.SkipACL = true, true }, func(e *ensemble) {
		c := e.dial(client.Options{}, e.follower())
		answers := make(chan client.Reply, 3)
		request := leaving("5")
		if e.leader() == 4 {
			request = leaving("4")
		}
		for range 2 {
			c.Do(wire.OpReconfig, request.Append, func(r client.Reply) { answers <- r })
		}
		c.Do(wire.OpExists, (&wire.PathWatchRequest{Path: []byte("/")}).Append, func(r client.Reply) { answers <- r })
		e.stop(e.leader())
		var last zab.Zxid
		for range 3 {
			r := <-answers
			require.NoError(t, r.Err)
			if r.Code != wire.OK { // the new leader was asked before enough servers were in sync with it
				require.Equal(t, wire.NewConfigNoQuorum, r.Code)
			}
			require.GreaterOrEqual(t, zab.Zxid(r.Zxid), last)
			last = zab.Zxid(r.Zxid)
		}
	})
}

// A server that moved is found where a client says, also by servers whose configuration has its old address, and after restarts.
func TestServerMovesByReconfig(t *testing.T) {
	moved := false
	adjust := func(cfg *quoll.Config) {
		cfg.ReconfigEnabled, cfg.SkipACL = true, true
		if cfg.MyID == 3 && moved {
			cfg.Servers = slices.Clone(cfg.Servers)
			cfg.Servers[2].LinkPort = 2889
		}
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		e.stop(2)
		c := e.dial(client.Options{}, 0)
		e.await("a leader", func() bool { _, err := c.Sync(e.ctx, "/"); return err == nil })
		_, _, err := c.Reconfig(e.ctx, joining("3=s3:2889:3888:participant;2181"))
		require.NoError(t, err)
		moved = true
		e.start(2)
		e.awaitServing()
		e.stop(e.leader())
		for i, s := range e.servers {
			if s == nil {
				e.start(i)
			}
		}
		e.awaitServing()
		e.stop(0)
		e.stop(1)
		e.start(0) // now server 3 leads, because it has the highest number
		e.awaitServing()
		e.start(1)
		e.converge()
	})
}

// All servers get other ports while they run. They elect a leader there, take clients there, and still do after a restart.
func TestPortsChangeByReconfig(t *testing.T) {
	inEnsemble(t, 3, 0, func(cfg *quoll.Config) { cfg.ReconfigEnabled, cfg.SkipACL = true, true }, func(e *ensemble) {
		r := joining("1=s1:2889:3889;2182", "2=s2:2889:3889;2182", "3=s3:2889:3889;2182")
		_, _, err := e.dial(client.Options{}, 0).Reconfig(e.ctx, r)
		require.NoError(e.t, err)
		for range 2 {
			e.converge()
			old := e.leader()
			e.stop(old)
			leader := e.otherLeader(old)
			e.start(old)
			e.awaitServing()
			require.Positive(e.t, e.net.Open(host(old), host(leader)+":2889"))
			for _, i := range []int{old, leader} {
				e.dial(client.Options{Servers: []string{host(i) + ":2182"}})
			}
		}
	})
}

// A list that servers have written themselves undoes no later change, and neither does the operator's old one when it comes back.
// It is a desired membership once the operator changes it.
func TestWrittenListIsNeverDesired(t *testing.T) {
	servers, written := 5, config.Written{}
	adjust := func(cfg *quoll.Config) {
		cfg.ReconfigEnabled, cfg.SkipACL, cfg.Written = true, true, written
		cfg.Servers = cfg.Servers[:max(servers, int(cfg.MyID))]
	}
	inEnsemble(t, 5, 0, adjust, func(e *ensemble) {
		_, _, err := e.dial(client.Options{}, 0).Reconfig(e.ctx, leaving("4", "5"))
		require.NoError(e.t, err)
		for _, step := range []struct {
			servers, want int
			written       config.Written
		}{{4, 3, config.Written{Version: 6}}, {5, 3, config.Written{}}, {5, 5, config.Written{Version: 6, Changed: true}}} {
			servers, written = step.servers, step.written
			for i := range 4 {
				e.stop(i)
				e.start(i)
				e.awaitServing()
			}
			time.Sleep(2 * time.Second)
			text, _, err := e.dial(client.Options{}, 0).Data(e.ctx, "/zookeeper/config")
			require.NoError(e.t, err)
			require.Equal(e.t, step.want, strings.Count(string(text), "participant"), "%+v", step)
		}
	})
}

// A server comes back when one leads that has joined meanwhile. The others tell it where that one is: whether it is a member, was removed, or has lost its disk.
func TestOldListFindsTheLeader(t *testing.T) {
	for _, how := range []string{"member", "removed", "empty"} {
		t.Run(how, func(t *testing.T) {
			inEnsemble(t, 3, 0, func(cfg *quoll.Config) { cfg.ReconfigEnabled, cfg.SkipACL = true, true }, func(e *ensemble) {
				c := e.dial(client.Options{}, 1)
				change := func(r wire.ReconfigRequest) {
					e.await("the change", func() bool { _, _, err := c.Reconfig(e.ctx, r); return err == nil })
				}
				e.stop(0)
				e.specs = append(e.specs, quoll.ServerSpec{ID: 4, Host: host(3), LinkPort: 2888, ElectionPort: 3888})
				e.disks, e.servers = append(e.disks, vfs.NewMem()), append(e.servers, nil)
				e.start(3)
				e.specs = e.specs[:3]
				change(joining(line(0, "observer"), line(1, "observer"), line(2, "observer"), line(3, "participant")))
				e.await("the new one leads", func() bool { return e.status(3).Mode == admin.ModeLeader })
				switch how {
				case "removed":
					change(leaving("1"))
				case "empty":
					e.disks[0] = vfs.NewMem()
					e.start(0)
					e.await("the sync", func() bool { return e.status(0).Zxid == e.status(3).Zxid })
					require.False(e.t, e.serves(0), "its list names no voter, as if it had been split off")
					return
				}
				e.start(0)
				e.converge()
			})
		})
	}
}

// The leader's log says what a new list waits for, and then it counts.
func TestLogSaysWhatAListWaitsFor(t *testing.T) {
	var log logRecorder
	servers := 4
	adjust := func(cfg *quoll.Config) { cfg.Servers, cfg.Logger = cfg.Servers[:servers], log.logger() }
	inEnsemble(t, 4, 0, adjust, func(e *ensemble) {
		time.Sleep(time.Second)
		servers = 3
		e.stop(0)
		e.start(0)
		time.Sleep(5 * time.Second)
		said := log.with("waits_for")
		require.Len(t, said, 1)
		require.Contains(t, said[0], "restart more of servers [2 3 4]")
		for i := 1; i < 3; i++ {
			e.stop(i)
			e.start(i)
			e.settle()
		}
		e.settle()
		text, _ := dataOf(t, e.session(0).requireOK(1, wire.OpGetData, plain("/zookeeper/config")))
		require.Equal(t, 3, strings.Count(text, "participant"))
		zxids := map[string]bool{}
		for _, m := range regexp.MustCompile(`voters="\[1 2 3]" zxid=\S+`).FindAllString(log.all(), -1) {
			zxids[m] = true
		}
		require.Len(t, zxids, 1, "in the first of the two txns the old voters still count")
	})
}

// Each server remembers each list, with a line for itself. Only members write it into their configuration, and only if a client has asked for it.
func TestListsThatAreWritten(t *testing.T) {
	var saved, remembered [5]string
	note := func(all *[5]string) func(config.DynamicList) error {
		return func(l config.DynamicList) error {
			var words []string
			for _, s := range l.Servers {
				words = append(words, s.Host+map[bool]string{true: "o"}[s.Observer])
			}
			slices.Sort(words)
			all[l.Self-1] = strings.Join(words, " ") + map[bool]string{true: " ready"}[l.Ready]
			return nil
		}
	}
	adjust := func(cfg *quoll.Config) {
		cfg.ReconfigEnabled, cfg.SkipACL, cfg.SaveServers, cfg.RememberServers = true, true, note(&saved), note(&remembered)
	}
	inEnsemble(t, 4, 1, adjust, func(e *ensemble) {
		time.Sleep(time.Second)
		synctest.Wait()
		require.Zero(t, saved)
		require.Equal(t, slices.Repeat([]string{"s1 s2 s3 s4 s5o"}, 5), remembered[:])
		change := joining(line(1, "observer"))
		change.Leaving = []byte("1")
		_, _, err := e.dial(client.Options{}, 2).Reconfig(e.ctx, change)
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		const list = "s2o s3 s4 s5o"
		require.Equal(t, [5]string{"", list + " ready", list, list, list}, saved)
		require.Equal(t, [5]string{"s1o " + list + " ready", list + " ready", list, list, list}, remembered)
	})
}
