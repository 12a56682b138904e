package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/memory"
	"quoll/transport/wire"
)

// exhaust takes all the memory that a claim allows, and returns the amount.
func (r *rig) exhaust(claim memory.Claim) int64 {
	n := r.m.mem.pool.AvailableForClients(claim)
	r.m.mem.pool.Add(memory.Connections, n)
	return n
}

func TestFullServerAcceptsABoundedNumberOfProbes(t *testing.T) {
	for _, claim := range []memory.Claim{memory.Resuming, memory.Existing} {
		inLimitedRig(t, smallLimit, func(r *rig) {
			established := r.connectMany(1)[0]
			r.exhaust(claim)
			for range 2 {
				for range probeBytes / connectionBytes {
					require.True(r, r.dial().connected())
				}
				require.False(r, r.dial().connected())
				r.reclaimFor(wordTimeout)
				require.True(r, established.connected(), "probes evict nobody")
			}
			require.False(r, r.responds(wire.ConnectResponse{}), "a probe gets no session")
			require.False(r, r.responds(established.session))
			require.Zero(r, r.m.mem.probes.bytes.Load())
		})
	}
}

func TestTLSProbesLeaveMemoryForOthers(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		r.exhaust(memory.Existing)
		admits := func() bool {
			c := &conn{m: r.m, usage: usage{base: connectionBytes}}
			require.Nil(r, r.m.mem.probes.admit(c, connectionBytes))
			c.usage.base += tlsBytes // as on a port that accepts both
			return r.m.mem.probes.admit(c, 0) == nil
		}
		for range tlsProbeBytes / (connectionBytes + tlsBytes) {
			require.True(r, admits())
		}
		require.False(r, admits())
		require.True(r, r.dial().connected())
	})
}

func TestProbeEndsWithASessionOrARefusal(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		r.m.limits.MaxClientCnxns = 1
		taken := r.exhaust(memory.Resuming)
		c := r.dial()
		require.False(r, r.dial().connected())
		require.EqualValues(r, connectionBytes, r.m.mem.probes.bytes.Load())

		r.m.mem.pool.Add(memory.Connections, -taken)
		c.write(handshake(wire.ConnectResponse{}))
		r.run(wordTimeout + time.Second)
		require.True(r, c.connected())
		require.Zero(r, r.m.mem.probes.bytes.Load())
	})
}
