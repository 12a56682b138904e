package replica_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/replica"
	"quoll/session"
	"quoll/transport/wire"
	"quoll/zab"
)

// Two lives of an ensemble have the same zxids, connections and boot IDs. Only the random passwords
// differ, and that must be enough for every bit of the IDs to vary.
func TestSessionIDsAreRandom(t *testing.T) {
	const sessions, numberBits = 64, 55
	for _, kind := range []struct {
		name                    string
		local, readOnly, derive bool
	}{
		{name: "global"},
		{name: "global in a migration", derive: true},
		{name: "local", local: true},
		{name: "local in a migration", local: true, derive: true},
		{name: "read-only", readOnly: true},
	} {
		t.Run(kind.name, func(t *testing.T) {
			life := func(seed byte) (ids []zab.SessionID) {
				random := rand.NewChaCha8([32]byte{seed})
				w := newAllocWorld(t, 3, func(c *replica.Config) { c.LocalSessions = kind.local })
				_, follower := w.leader()
				for i := range sessions {
					c := follower.connect(session.ConnID(i + 1))
					_, _ = random.Read(c.Password[:]) // it never fails
					c.ReadOnly, c.DerivePassword = kind.readOnly, kind.derive
					hello := wire.ConnectRequest{TimeoutMs: 60_000, ReadOnly: kind.readOnly, HasReadOnly: true}
					follower.frame(c, hello.Append(nil))
					follower.turn()
					for range 20 {
						w.turn()
					}
					require.True(t, c.Open())
					ids = append(ids, c.Session)
				}
				return ids
			}
			first, second := life(1), life(2)
			var varying zab.SessionID
			for i, id := range first {
				require.NotContains(t, second, id)
				varying |= id ^ second[i]
			}
			require.EqualValues(t, 1<<numberBits-1, varying, "the rest marks the server and the kind of session")
			require.Equal(t, first, life(1), "the core is deterministic")
		})
	}
}
