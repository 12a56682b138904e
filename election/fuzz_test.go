package election_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/election"
	"quoll/zab"
	"quoll/zab/lineage"
)

// FuzzElection drives one server, in each mode, with anything that others may say, honest or not,
// and whatever may happen to it. It must not panic, must say nothing to a server that it is not
// connected to, and may decide only for itself or for a server that it is connected to.
func FuzzElection(f *testing.F) {
	r := rand.NewChaCha8([32]byte{})
	for range 200 {
		data := make([]byte, 600)
		_, _ = r.Read(data) // it never fails
		f.Add(data)
	}
	ens, err := zab.NewEnsemble(zab.EnsembleConfig{
		Voters: []zab.ServerID{1, 2, 3, 4}, Observers: []zab.ServerID{5},
		Groups: map[int][]zab.ServerID{1: {1, 2, 3, 4}}, Weights: map[zab.ServerID]int{4: 0},
	})
	require.NoError(f, err)
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, m := range modes {
			cfg := election.Config{ID: fuzzed, Ensemble: ens}
			if m.name == shipped.name {
				cfg.StallTicks = 2 // so that short inputs reach it
			}
			m.configure(&cfg)
			d := driver{Election: election.New(cfg), mode: m, ens: ens, data: data}
			for len(d.data) > 0 {
				d.step()
				d.check(t)
			}
		}
	})
}

// fuzzed is the ID of the server under test.
const fuzzed zab.ServerID = 2

// driver turns bytes into the inputs of an Election.
type driver struct {
	*election.Election
	mode      mode
	ens       *zab.Ensemble
	data      []byte
	out       election.Out
	connected zab.Set
}

func (d *driver) next() byte {
	if len(d.data) == 0 {
		return 0
	}
	b := d.data[0]
	d.data = d.data[1:]
	return b
}

func (d *driver) oneIn(n byte) bool { return d.next()%n == n-1 }

// server returns a member, a stranger or 0.
func (d *driver) server() zab.ServerID { return zab.ServerID(d.next() % 7) }

func (d *driver) vote(leader zab.ServerID) election.Vote {
	if d.oneIn(4) {
		return election.Vote{}
	}
	return election.Vote{Leader: leader, Epoch: zab.Epoch(d.next() % 4), Zxid: zab.Zxid(d.next() % 4)}
}

// history returns the usual identity, none, another one, a token, or a history from that token.
func (d *driver) history() lineage.ID {
	token := lineage.Token()
	return []lineage.ID{commonIdentity, commonIdentity, commonIdentity, commonIdentity, 0, 1<<40 | 1, token, token | 4}[d.next()%8]
}

func (d *driver) notification() election.Notification {
	n := election.Notification{State: election.State(d.next() % 6), Vote: d.vote(d.server()), Round: d.Round()}
	if d.oneIn(3) {
		n.Round = uint64(int8(d.next())) // some of them enormous
	}
	if d.oneIn(3) {
		n.Vote = d.Vote()
	}
	n.HistoryID, n.Successor = d.history(), d.server()
	for _, flag := range []*bool{&n.Unestablished, &n.MaybeWiped, &n.Serves, &n.Suspects, &n.StandsBack, &n.ByRank} {
		*flag = d.oneIn(4)
	}
	return n
}

func (d *driver) start() {
	if d.mode.identifies {
		s := election.Identity{Ensemble: d.ens, HistoryID: d.history(), Supports: !d.oneIn(4)}
		if !d.oneIn(3) {
			s.EstablishedID = s.HistoryID
		}
		s.MaybeWiped, s.Bootstrapping = d.oneIn(4), d.oneIn(4)
		s.Intact = d.oneIn(4)
		s.FormerVoters.Add(1 + d.server())
		d.SetIdentity(s)
	}
	if d.mode.name == shipped.name && d.oneIn(3) {
		d.PassOver(d.server(), d.PassOverTicks())
	}
	d.Start(d.vote(fuzzed), &d.out)
}

func (d *driver) step() {
	id := d.server()
	switch d.next() % 12 {
	case 0, 1:
		if id != 0 && id != fuzzed && (d.mode.identifies || d.ens.IsMember(id)) {
			d.connected.Add(id)
		}
		if id != 0 {
			d.Connected(id, &d.out)
		}
	case 2:
		d.connected.Remove(id)
		d.Disconnected(id)
	case 3:
		d.start()
	case 4, 5:
		d.Tick(&d.out)
	case 6:
		if d.State() > election.Looking {
			d.stepInRole(id)
		}
	default:
		d.Receive(id, d.notification(), &d.out)
	}
}

// stepInRole gives an input that only a server with a leader gets.
func (d *driver) stepInRole(id zab.ServerID) {
	switch d.next() % 7 {
	case 0, 1:
		d.Confirm(d.State(), zab.Epoch(d.next()), &d.out)
	case 2:
		d.Suspect(!d.Abandoned(), &d.out)
	case 3:
		d.Nominate(id, &d.out)
	case 4:
		d.NominateByRank(id, &d.out)
	case 5:
		d.Decline(d.oneIn(2))
		d.AnnounceRank(d.next()%3, zab.Set{}, &d.out)
	case 6:
		d.Linked(zab.Set{}, &d.out)
	}
}

func (d *driver) check(t *testing.T) {
	for _, s := range d.out.Send {
		require.True(t, d.connected.Has(s.To), d.mode.name)
	}
	if leader := d.out.Decided; leader != 0 {
		require.True(t, leader == fuzzed || d.connected.Has(leader), d.mode.name)
		require.Equal(t, leader == fuzzed, d.State() == election.Leading, d.mode.name)
		// With identities, a leader may know a newer membership.
		require.True(t, d.mode.identifies || d.ens.Electable(leader), d.mode.name)
	}
	d.out.Reset()
}

// TestAllocates: a server that hears and repeats things allocates nothing.
func TestAllocates(t *testing.T) {
	ens, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1, 2, 3, 4, 5}})
	require.NoError(t, err)
	e := election.New(shipped.config(1, ens))
	e.SetIdentity(identity(ens, 1, true, false))
	out := election.Out{Send: make([]election.Send, 0, 64)}
	for _, id := range ens.Voters() {
		e.Connected(id, &out)
	}
	round := uint64(1)
	require.Zero(t, testing.AllocsPerRun(100, func() {
		e.Start(election.Vote{Leader: 1, Epoch: 1}, &out)
		for _, id := range []zab.ServerID{2, 3, 4} {
			e.Receive(id, election.Notification{
				State: election.Looking, Vote: election.Vote{Leader: id, Epoch: 1}, Round: round,
				HistoryID: commonIdentity,
			}, &out)
		}
		e.Tick(&out)
		out.Reset()
		round++
	}))
}
