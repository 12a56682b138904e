package transport_test

import (
	"context"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport"
	"quoll/transport/memnet"
	"quoll/zab"
)

const followerLag, observerLag = 3 * time.Second, 6 * time.Second

func overflowing(await func(context.Context, zab.Zxid) error) func(*transport.LinksOptions) {
	return func(o *transport.LinksOptions) {
		o.QueueBytes = 250_000
		o.Overflow = transport.Overflow{Bytes: 200_000, AwaitLogged: await, FollowerLag: followerLag, ObserverLag: observerLag}
	}
}

func isLogged(context.Context, zab.Zxid) error { return nil }

func (n *node) send(m *zab.Message) { n.Send(zab.Envelope{Link: 1, Msg: m}) }

// greet sends a learner's first messages. A duration of 0 is that of v0.11.0.
func (n *node) greet(observer bool, durationMs int32) {
	n.send(&zab.Message{Kind: zab.FollowerInfo, Server: 2, Observer: observer})
	n.send(&zab.Message{Kind: zab.Revalidate, Revalidation: zab.Revalidation{TimeoutMs: durationMs}})
	synctest.Wait()
}

// position is what a learner has when a message other than a transaction or a commit arrives.
type position struct {
	kind         zab.Kind
	last, commit zab.Zxid
}

func replay(t *testing.T, msgs []*zab.Message) (all []zab.Txn, seen []position) {
	var at position
	for _, m := range msgs {
		all = append(all, m.Txns...)
		if len(all) > 0 {
			at.last = all[len(all)-1].Zxid
		}
		require.LessOrEqual(t, m.Commit, at.last, "a commit of what has not arrived")
		at.commit = max(at.commit, m.Commit)
		if len(m.Txns) == 0 && m.Kind != zab.Commit {
			seen = append(seen, position{m.Kind, at.last, at.commit})
		}
	}
	return all, append(seen, at)
}

// Every other message finds the learner with the same transactions and the same commit as without an
// overflow. Leases, fences and polls of digests rely on that.
func TestOverflowKeepsTheOrder(t *testing.T) {
	others := []zab.Kind{zab.RevalidateReply, zab.BarrierReply, zab.Digest, zab.SetWatermarks, zab.LeaderAck, zab.Ping}
	for seed := range uint64(40) {
		pair(t, overflowing(isLogged), func(t *testing.T, m *memnet.Network, leader, learner *node) {
			r := rand.New(rand.NewPCG(seed, 1))
			log := txns(1, 1, 600, 8000)
			leader.storage.log = log
			kind := []zab.Kind{zab.Proposal, zab.Inform}[seed%2]
			var sent []*zab.Message
			learner.greet(kind == zab.Inform, 10)
			m.Block("h1", "h2")
			for next, committed := 0, 0; next < len(log); {
				msg := &zab.Message{Kind: others[r.IntN(len(others))]}
				committed += r.IntN(next - committed + 1)
				switch n := r.IntN(40); {
				case n == 0:
					m.Unblock("h1", "h2")
					for range r.IntN(2) {
						synctest.Wait()
					}
					m.Block("h1", "h2")
				case n < 8: // one of the others
				case n < 18 && kind == zab.Proposal && committed > 0:
					msg = &zab.Message{Kind: zab.Commit, Commit: log[committed-1].Zxid}
				default:
					end := min(next+1+r.IntN(5), len(log))
					msg = &zab.Message{Kind: kind, Txns: log[next:end]}
					if kind == zab.Proposal && committed > 0 {
						msg.Commit = log[committed-1].Zxid
					}
					next = end
				}
				sent = append(sent, msg)
				leader.send(msg)
			}
			m.Unblock("h1", "h2")
			synctest.Wait()
			require.NoError(t, leader.down(1))
			_, want := replay(t, sent)
			all, got := replay(t, learner.received(1))
			require.Equal(t, log, all)
			require.Equal(t, want, got)
			for _, msg := range learner.received(1) {
				require.True(t, len(msg.Txns) == 0 || msg.Kind == kind)
			}
			require.Positive(t, leader.Status(2).OverflowBytes)
			require.Equal(t, 1, leader.journal.count("fed from the log"))
			_, needed := leader.LogNeeded()
			require.False(t, needed)
		})
	}
}

// However an overflow fails, the link closes, and the learner has a prefix.
func TestOverflowEnds(t *testing.T) {
	hung := func(ctx context.Context, _ zab.Zxid) error { <-ctx.Done(); return ctx.Err() }
	for name, c := range map[string]struct {
		observer, old, hangs bool
		lag                  time.Duration
		lose                 func([]zab.Txn) []zab.Txn
		err                  string
	}{
		"follower within its lag": {lag: followerLag},
		"follower beyond it":      {lag: followerLag + time.Second, err: "4s behind"},
		"observer within its lag": {observer: true, lag: observerLag},
		"observer beyond it":      {observer: true, lag: observerLag + time.Second, err: "7s behind"},
		"no interim reports":      {old: true, err: "send queue is full"},
		"purged":                  {lose: func(l []zab.Txn) []zab.Txn { return l[150:] }, err: "the log returned"},
		"cut short":               {lose: func(l []zab.Txn) []zab.Txn { return l[:150] }, err: "the log ended"},
		"hung disk":               {hangs: true, err: "closed by this server"},
	} {
		t.Run(name, func(t *testing.T) {
			await, durationMs := isLogged, int32(10)
			if c.hangs {
				await = hung
			}
			if c.old {
				durationMs = 0
			}
			pair(t, overflowing(await), func(t *testing.T, m *memnet.Network, leader, learner *node) {
				log := txns(1, 1, 200, 8000)
				leader.storage.log = log
				if c.lose != nil {
					leader.storage.log = c.lose(log)
				}
				learner.greet(c.observer, durationMs)
				m.Block("h1", "h2")
				leader.send(&zab.Message{Kind: zab.Ping, Seq: 1})
				for i := range log {
					leader.send(&zab.Message{Kind: zab.Proposal, Txns: log[i : i+1]})
					synctest.Wait()
				}
				time.Sleep(c.lag)
				m.Unblock("h1", "h2")
				synctest.Wait()
				all, _ := replay(t, learner.received(1))
				require.True(t, len(all) == 0 || all[len(all)-1].Zxid == log[len(all)-1].Zxid)
				require.Equal(t, c.err == "", len(all) == len(log))
				if c.hangs {
					after, needed := leader.LogNeeded()
					require.True(t, needed)
					require.Equal(t, all[len(all)-1].Zxid, after)
					leader.Close(1)
					synctest.Wait()
				}
				if c.err != "" {
					require.ErrorContains(t, leader.down(1), c.err)
				}
			})
		})
	}
}

// trickling is a network whose dialers read 16 KiB a second.
type trickling struct{ transport.Network }

func (n trickling) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return tricklingConn{conn}, nil
}

type tricklingConn struct{ net.Conn }

func (c tricklingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 4<<10)])
	if n > 1<<10 {
		time.Sleep(time.Duration(n) * time.Second / (16 << 10))
	}
	return n, err
}

// An observer sends nothing until it has read a ping, and one message may take longer than any timeout.
func TestSteadyObserverShowsProgress(t *testing.T) {
	slow := func(o *transport.LinksOptions) { o.Network = trickling{o.Network} }
	pair(t, slow, func(t *testing.T, _ *memnet.Network, leader, learner *node) {
		learner.greet(true, 10)
		leader.send(&zab.Message{Kind: zab.NewLeader, Epoch: 1})
		leader.send(&zab.Message{Kind: zab.Inform, Txns: txns(1, 1, 1, 1<<20)})
		for seen := 0; len(learner.received(1)) < 2; seen = leader.progressed() {
			time.Sleep(time.Second)
			synctest.Wait()
			require.NoError(t, leader.down(1))
			require.Greater(t, leader.progressed(), seen)
		}
	})
}
