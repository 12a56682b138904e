package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/zab"
)

// upstream is the leader of a rig that follows, and the network between the two.
type upstream struct {
	leader  *rig
	stalled bool // what the leader sends on the link is held up
}

// inFollowerRig is inRig for server 1 of two, whose leader is server 2.
func inFollowerRig(t *testing.T, test func(r *rig), configure ...func(*replica.Config)) {
	ensemble, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{1, 2}})
	require.NoError(t, err)
	inLimitedRig(t, 0, func(r *rig) {
		require.False(r, r.replica.Leads())
		test(r)
	}, append(configure, func(c *replica.Config) { c.Ensemble = ensemble })...)
}

func (r *rig) startLeader(configure []func(*replica.Config)) {
	l := &rig{T: r.T, shared: NewShared(1)}
	l.replica = newReplica(r.T, l.shared, append(configure, func(c *replica.Config) { c.ID, c.Boot = 2, 2 })...)
	l.m, l.loop = newManager(l.replica, l.shared, Ports{}, 0)
	l.sink = l.loop
	l.replica.Start(&l.act)
	l.replica.MeshUp(1, &l.act)
	r.replica.MeshUp(2, &r.act)
	r.upstream = &upstream{leader: l}
}

// exchange delivers what both servers have sent, and reports whether there was anything.
func (u *upstream) exchange(r *rig) bool {
	if u == nil {
		return false
	}
	l := u.leader
	busy := len(r.sent.Send)+len(r.sent.Votes) > 0
	if r.sent.Connect != 0 {
		l.replica.LinkUp(1, 1, false, &l.act)
		r.replica.LinkUp(1, 2, true, &r.act)
		busy = true
	}
	r.deliver(1, l)
	l.settle()
	if !u.stalled {
		busy = busy || len(l.sent.Send)+len(l.sent.Votes) > 0
		l.deliver(2, r)
	}
	return busy
}

func (r *rig) deliver(from zab.ServerID, to *rig) {
	for _, v := range r.sent.Votes {
		to.replica.Notification(from, v.N, &to.act)
	}
	for _, e := range r.sent.Send {
		to.replica.Receive(1, e.Msg, &to.act)
	}
	r.sent = replica.Actions{}
}

func (u *upstream) alive(c *client) bool { return u.leader.alive(c.session.SessionID) }

// pause lets d pass, with ticks only on the leader.
func (r *rig) pause(d time.Duration) { r.upstream.leader.run(d) }

// runToReport runs ticks up to the next report.
func (r *rig) runToReport() {
	for r.run(tick); r.loop.reports.ticksLeft != r.m.limits.ReportTicks; {
		r.run(tick)
	}
}
