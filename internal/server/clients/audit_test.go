package clients

import (
	"bytes"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"quoll/internal/server/auditlog"
	"quoll/replica"
	"quoll/transport/wire"
)

// stallAudit gives the rig an audit log that nobody reads, and has a client write until it is
// behind. It returns the number of those writes, and a function that resumes reading.
func stallAudit(r *rig) (c *client, writes int, resume func(into io.Writer)) {
	reader, writer := io.Pipe()
	r.m.audit = auditlog.New(writer, "a pipe", slog.New(slog.DiscardHandler))
	r.Cleanup(func() {
		require.NoError(r, reader.Close())
		r.m.audit.Close()
	})
	c = r.connect()
	path := "/" + strings.Repeat("p", 50_000)
	c.call(c.create(path, nil))
	for ; !r.m.audit.Behind(); writes++ {
		require.Less(r, writes, 100)
		c.call(c.set(path, ""))
	}
	return c, writes, func(into io.Writer) {
		go func() { _, _ = io.Copy(into, reader) }()
		synctest.Wait()
		r.settle()
	}
}

func TestOnlyWritesWaitForTheAuditLog(t *testing.T) {
	inRig(t, func(r *rig) {
		c, writes, resume := stallAudit(r)
		c.write(c.read(wire.OpGetData, "/"), c.set("/", "new")) // a write cannot slip in after a read
		c.response()

		other := r.connect()
		other.ping()
		other.call(other.request(wire.OpSync, (&wire.PathRequest{Path: []byte("/")}).Append))
		require.Empty(r, other.get("/"))
		other.call(other.request(wire.OpCloseSession, nil))
		require.False(r, r.alive(other.session.SessionID))

		var records bytes.Buffer
		resume(&records)
		c.response()
		require.Equal(r, "new", c.get("/"))
		require.Equal(r, writes+1, bytes.Count(records.Bytes(), []byte("operation=setData")))
	})
}

// A client whose write gets no response reconnects, for however long the audit log stalls.
func TestSessionOutlivesAStalledAuditLog(t *testing.T) {
	inRig(t, func(r *rig) {
		c, _, resume := stallAudit(r)
		for range 5 {
			c.write(c.set("/", "abandoned"))
			r.run(sessionTimeout + sessionTimeout/4)
			require.False(r, c.connected())
			old := c.session
			c = r.resume(old)
			require.Equal(r, old.SessionID, c.session.SessionID)
		}
		resume(io.Discard)
		require.Empty(r, c.get("/"))
	})
}

func TestHandshakeDoesNotWaitForTheAuditLog(t *testing.T) {
	inRig(t, func(r *rig) {
		stallAudit(r)
		request := wire.ConnectRequest{LastZxidSeen: int64(wire.OpCreate) << 32, TimeoutMs: 4000}
		frame := wire.EndFrame(request.Append(wire.BeginFrame(nil)), 0)
		require.True(r, replica.OpOf(frame[wire.LengthSize:]).IsWrite())
		c := r.dial()
		c.write(frame)
		c.frame()
	})
}
