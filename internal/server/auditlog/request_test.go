package auditlog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/server/audit"
	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
)

// Every write is audited under one of the audit log's names, with its path, and nothing else is.
func TestEveryWriteIsAudited(t *testing.T) {
	names := []string{audit.OpCreate, audit.OpDelete, audit.OpSetData, audit.OpSetACL, audit.OpReconfig, audit.OpMulti}
	bodies := wiretest.Bodies()
	bodies[wire.OpReconfig] = (&wire.ReconfigRequest{}).Append
	for op := wire.Op(-128); op < 128; op++ {
		if !op.IsWrite() {
			require.Empty(t, requestedChanges(audit.Event{}, op, nil), op)
			continue
		}
		require.Contains(t, names, op.Info().Audit, op)
		require.Contains(t, bodies, op, "add a sample of %v to wiretest.Bodies", op)
		changes := requestedChanges(audit.Event{}, op, bodies[op](nil))
		require.NotEmpty(t, changes, op)
		require.Equal(t, op == wire.OpReconfig, changes[0].Path == "", op)
	}
}
