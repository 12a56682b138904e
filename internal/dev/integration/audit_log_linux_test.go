package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport/fourletter"
	"quoll/transport/wire"
)

// A server whose audit log is on a full disk accepts sessions and reads, and names the cause.
func TestFullAuditDiskIsDiagnosed(t *testing.T) {
	adjust := func(c *quoll.Config) { c.Audit, c.AuditFile = true, "/dev/full" }
	inEnsemble(t, 1, 0, adjust, func(e *ensemble) {
		time.Sleep(time.Second)
		e.session(0).requireOK(1, wire.OpGetData, plain("/"))
		stall := fourletter.ReadDiag(e.asks(0, "diag")).AuditStall
		require.NotNil(t, stall)
		require.Contains(t, stall.Cause(), "no space left on device")
		require.InDelta(t, 1, e.numbers(0)["quoll_audit_log_stalled"], 0)
	})
}
