package replica_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab"
)

// A follower's reports are falsified on their way: the routine ones, and its replies to the given polls.
func TestOnlyTwoConsecutivePollsCondemnATree(t *testing.T) {
	for name, c := range map[string]struct {
		wrongInPoll func(n int) bool
		condemned   bool
	}{
		"never":          {func(int) bool { return false }, false},
		"in every other": {func(n int) bool { return n%2 == 1 }, false},
		"twice in a row": {func(n int) bool { return n == 3 || n == 4 }, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newAllocWorld(t, 3)
			leader, odd := w.leader()
			client, writes := w.writer(leader)
			var polls int
			var polled zab.Zxid
			var condemned bool
			send := leader.send
			leader.send = func(env zab.Envelope) {
				if m := env.Msg; m.Kind == zab.Digest && w.servers[env.Link-1] == odd {
					if m.Sum != 0 {
						condemned = true
						return
					}
					polls, polled = polls+1, m.Zxid
				}
				send(env)
			}
			reply := odd.send
			odd.send = func(env zab.Envelope) {
				if env.Msg.Kind == zab.Digest && (env.Msg.Zxid != polled || c.wrongInPoll(polls)) {
					env.Msg.Sum++
				}
				reply(env)
			}
			onAll := func(input func(s *bareServer)) {
				for _, s := range w.servers {
					input(s)
					s.turn()
				}
				for range 3 { // so that no poll has the zxid of a routine comparison
					w.batch(leader, client, writes)
				}
			}
			for round := 0; round < 40 && !condemned; round++ {
				onAll(func(s *bareServer) { s.peer.Report(nil, 0, &s.act) })
				onAll(func(s *bareServer) { s.peer.Tick(&s.act) })
			}
			require.GreaterOrEqual(t, polls, 4)
			require.Equal(t, c.condemned, condemned)
		})
	}
}
