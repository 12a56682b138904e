package transport_test

import (
	"io"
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

// moved returns the addresses of servers 1 to 3 with that of server 3 on another host.
func moved(to string) []transport.Address {
	list := addresses(3)
	list[2].Link, list[2].Election = to+":2888", to+":3888"
	return list
}

// visited runs f in a bubble with the members 1 and 2, and a guest 3 that knows them.
func visited(t *testing.T, f func(t *testing.T, m *memnet.Network, v [4]*voter)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		var v [4]*voter
		for id := zab.ServerID(1); id <= 3; id++ {
			v[id] = vote(t, m.Host(host(id)), id, func(o *transport.MeshOptions) {
				if id != 3 {
					o.Addresses = addresses(2)
				}
			})
		}
		time.Sleep(100 * time.Millisecond)
		for a := zab.ServerID(1); a <= 3; a++ {
			for b := zab.ServerID(1); b <= 3; b++ {
				require.Equal(t, a != b, v[a].sees(b), "%d sees %d", a, b)
			}
		}
		require.Equal(t, 1, m.Open("h1", "h3"))
		f(t, m, v)
		for _, x := range v[1:] {
			x.stop(t)
		}
	})
}

// exchange has both say something and checks that it arrives.
func exchange(t *testing.T, a, b *voter, ida, idb zab.ServerID, round uint64) {
	t.Helper()
	a.Notify(idb, note(ida, round))
	b.Notify(ida, note(idb, round))
	synctest.Wait()
	for _, got := range [][]uint64{b.rounds(ida), a.rounds(idb)} {
		require.NotEmpty(t, got)
		require.Equal(t, round, got[len(got)-1])
	}
}

func TestGuest(t *testing.T) {
	visited(t, func(t *testing.T, m *memnet.Network, v [4]*voter) {
		for round := range uint64(5) {
			exchange(t, v[1], v[3], 1, 3, round)
		}
		require.Equal(t, []uint64{0, 1, 2, 3, 4}, v[3].rounds(1))
		require.Equal(t, []uint64{0, 1, 2, 3, 4}, v[1].rounds(3))
		time.Sleep(time.Hour)
		require.Equal(t, 1, v[1].ups[3], "an idle connection stays")
		require.Equal(t, 1, v[3].ups[1])

		m.Break("h1", "h3")
		synctest.Wait()
		require.False(t, v[1].sees(3))
		require.False(t, v[3].sees(1))
		time.Sleep(50 * time.Millisecond)
		require.True(t, v[1].sees(3))
		require.True(t, v[3].sees(1))
		require.Equal(t, []uint64{0, 1, 2, 3, 4, 4}, v[3].rounds(1), "the last word is said again")
	})
}

// A server that becomes a member is dialed, and nobody loses sight of the other.
func TestGuestBecomesMember(t *testing.T) {
	visited(t, func(t *testing.T, m *memnet.Network, v [4]*voter) {
		exchange(t, v[1], v[3], 1, 3, 1)
		v[1].SetAddresses(addresses(3))
		time.Sleep(100 * time.Millisecond)
		require.Equal(t, 2, m.Open("h1", "h3"))
		exchange(t, v[1], v[3], 1, 3, 2)
		time.Sleep(time.Minute)
		exchange(t, v[1], v[3], 1, 3, 3)
		require.Equal(t, []uint64{1, 1, 2, 3}, v[3].rounds(1))
		require.Equal(t, 1, v[1].ups[3])
		require.Equal(t, 1, v[3].ups[1])
		m.Break("h1", "h3")
		time.Sleep(100 * time.Millisecond)
		require.Equal(t, 2, m.Open("h1", "h3"))
		exchange(t, v[1], v[3], 1, 3, 4)
	})
}

// A member has to be reachable: it may be asked to lead. One that is not goes down, once, and comes with the right address.
func TestGuestBecomesMemberThatCannotBeDialed(t *testing.T) {
	visited(t, func(t *testing.T, m *memnet.Network, v [4]*voter) {
		v[1].SetAddresses(moved("nowhere"))
		time.Sleep(time.Minute)
		require.False(t, v[1].sees(3))
		require.False(t, v[3].sees(1))
		require.Equal(t, 1, v[1].ups[3])
		require.Equal(t, 1, v[3].ups[1])
		require.True(t, v[2].sees(3))
		v[1].SetAddresses(addresses(3))
		time.Sleep(50 * time.Millisecond)
		require.True(t, v[1].sees(3))
		exchange(t, v[1], v[3], 1, 3, 1)
	})
}

// Who leaves the list keeps its connections; when they break it comes back as a guest.
func TestMemberBecomesGuest(t *testing.T) {
	trio(t, func(t *testing.T, m *memnet.Network, v [4]*voter) {
		v[1].SetAddresses(addresses(2))
		time.Sleep(time.Minute)
		require.Equal(t, 1, v[1].ups[3])
		require.Equal(t, 2, m.Open("h1", "h3"))
		exchange(t, v[1], v[3], 1, 3, 1)
		m.Break("h1", "h3")
		time.Sleep(time.Second)
		require.Equal(t, 1, m.Open("h1", "h3"))
		exchange(t, v[1], v[3], 1, 3, 2)
		before := v[1].journal.count("cannot connect")
		v[3].stop(t)
		time.Sleep(time.Minute)
		require.False(t, v[1].sees(3))
		require.Equal(t, before, v[1].journal.count("cannot connect"), "it is not dialed any more")
		v[3] = vote(t, m.Host("h3"), 3, nil)
		time.Sleep(50 * time.Millisecond)
		require.True(t, v[1].sees(3))
	})
}

// A new address counts from the next dial on, a new member is dialed at once.
func TestNewAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		one := vote(t, m.Host("h1"), 1, func(o *transport.MeshOptions) { o.Addresses = addresses(1) })
		two := vote(t, m.Host("h2"), 2, func(o *transport.MeshOptions) { o.Addresses = addresses(2)[1:] })
		time.Sleep(time.Minute)
		require.False(t, one.sees(2))
		one.SetAddresses(addresses(2))
		time.Sleep(50 * time.Millisecond)
		require.True(t, one.sees(2), "one dials two, which cannot dial one")
		require.True(t, two.sees(1))
		two.SetAddresses(addresses(2))
		one.SetAddresses(addresses(3))
		time.Sleep(time.Minute)
		require.Equal(t, 1, one.ups[2])
		one.SetAddresses(moved("h9"))
		three := vote(t, m.Host("h9"), 3, func(o *transport.MeshOptions) { o.Addresses = moved("h9") })
		time.Sleep(time.Second)
		exchange(t, one, three, 1, 3, 1)
		three.stop(t)
		two.stop(t)
		one.stop(t)
		one.SetAddresses(addresses(3))
	})
}

// visit opens the election port of server 1 as a server that nobody knows.
func visit(t *testing.T, m *memnet.Network, id int) net.Conn {
	t.Helper()
	conn, err := m.Host("elsewhere").Dial(t.Context(), "h1:3888")
	require.NoError(t, err)
	_, err = conn.Write(transport.ElectionOpening(identity(zab.ServerID(id)), 1))
	require.NoError(t, err)
	synctest.Wait()
	return conn
}

func TestTooManyGuests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		one := vote(t, m.Host("h1"), 1, func(o *transport.MeshOptions) { o.Heartbeat = time.Hour })
		var guests []net.Conn
		for i := range 256 {
			guests = append(guests, visit(t, m, 1000+i))
		}
		require.True(t, one.sees(1255))
		late := visit(t, m, 5000)
		got := make([]byte, 1000)
		n, err := late.Read(got)
		require.NoError(t, err)
		require.Contains(t, string(got[:n]), "too many connections from unknown peers: the limit is 256")
		require.NoError(t, late.Close())
		member := visit(t, m, 2)
		one.Notify(1007, note(1, 1))
		synctest.Wait()
		require.NoError(t, guests[7].Close())
		synctest.Wait()
		require.False(t, one.sees(1007))
		late = visit(t, m, 5000)
		require.True(t, one.sees(5000))
		for _, conn := range append(guests, late, member) {
			_ = conn.Close()
		}
		one.stop(t)
	})
}

// What a guest or a host may not say.
func TestNonsenseOfGuests(t *testing.T) {
	for name, sent := range map[string]string{
		"a guest frame from a guest": "\x00\x00\x00\x02\x91\x52",
		"a heartbeat with a field":   "\x00\x00\x00\x03\x92\x51\x01",
	} {
		synctest.Test(t, func(t *testing.T) {
			m := memnet.New()
			one := vote(t, m.Host("h1"), 1, nil)
			conn := visit(t, m, 7)
			require.True(t, one.sees(7), name)
			_, err := conn.Write([]byte(sent))
			require.NoError(t, err)
			_, err = io.Copy(io.Discard, conn)
			require.NoError(t, err)
			synctest.Wait()
			require.False(t, one.sees(7), name)
			require.Equal(t, 1, one.journal.count("malformed"), name)
			one.stop(t)
		})
	}
}

// Connections and lists come and go at random; at the end everybody is connected and knows the last votes.
func TestMeshSettlesWithChangingLists(t *testing.T) {
	for seed := range uint64(10) {
		trio(t, func(t *testing.T, m *memnet.Network, v [4]*voter) {
			r := rand.New(rand.NewPCG(seed, 1))
			server := func() zab.ServerID { return zab.ServerID(1 + r.IntN(3)) }
			for round := range uint64(200) {
				a, b := server(), server()
				switch r.IntN(6) {
				case 0:
					m.Break(host(a), host(b))
				case 1:
					m.BreakAfter(host(a), host(b), r.IntN(50))
				case 2:
					m.Block(host(a), host(b))
				case 3:
					m.Heal(host(a), host(b))
				default: // of a pair, one at least knows the other
					v[a].SetAddresses(addresses(max(a, server())))
				}
				for to := zab.ServerID(1); to <= 3; to++ {
					v[a].Notify(to, note(a, round))
				}
				time.Sleep(time.Duration(r.IntN(600)) * time.Millisecond)
			}
			for a := range zab.ServerID(4) {
				for b := range zab.ServerID(4) {
					m.Heal(host(a), host(b))
				}
			}
			time.Sleep(10 * time.Second)
			for a := zab.ServerID(1); a <= 3; a++ {
				for b := zab.ServerID(1); b < a; b++ {
					require.True(t, v[a].sees(b), "seed %d: %d sees %d", seed, a, b)
					require.True(t, v[b].sees(a), "seed %d: %d sees %d", seed, b, a)
					exchange(t, v[a], v[b], a, b, 1000)
					require.IsNonDecreasing(t, v[a].rounds(b), "nothing old comes after something new")
					require.IsNonDecreasing(t, v[b].rounds(a))
				}
			}
		})
	}
}

// Learners need not be in the leader's list.
func TestGuestLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := memnet.New()
		leader := start(t, m, 1, func(o *transport.LinksOptions) { o.Addresses = addresses(1) })
		learner := start(t, m, 3, func(o *transport.LinksOptions) { o.Addresses = addresses(3)[2:] })
		learner.Connect(1)
		time.Sleep(time.Second)
		require.Empty(t, learner.links())
		require.Equal(t, 1, learner.journal.count("no address"))
		learner.SetAddresses(moved("h3"))
		time.Sleep(time.Second)
		require.Equal(t, []up{{1, 1, true}}, learner.links())
		require.Equal(t, []up{{1, 3, false}}, leader.links())
		leader.Send(zab.Envelope{Link: 1, Msg: &zab.Message{Kind: zab.Diff, Zxid: 1, Sum: 7}})
		leader.storage.snapshots[7] = []byte("abc")
		leader.Send(zab.Envelope{Link: 1, Msg: &zab.Message{Kind: zab.Snap, Zxid: 7, Membership: []byte("server.1=a")}})
		learner.Send(zab.Envelope{Link: 1, Msg: &zab.Message{Kind: zab.DesiredMembership, Membership: []byte("server.1=b")}})
		synctest.Wait()
		require.Equal(t, []*zab.Message{
			{Kind: zab.Diff, Zxid: 1, Sum: 7}, {Kind: zab.Snap, Zxid: 7, Membership: []byte("server.1=a")},
		}, learner.received(1))
		require.Equal(t, []*zab.Message{{Kind: zab.DesiredMembership, Membership: []byte("server.1=b")}}, leader.received(1))
		learner.SetAddresses(nil)
		time.Sleep(time.Second)
		require.NoError(t, learner.down(1), "an open link stays")
		learner.stop(t)
		leader.stop(t)
	})
}
