package auditlog

import (
	"bytes"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/server/audit"
	"quoll/transport/fourletter"
	"quoll/tree"
)

// inPipe runs test with a Log whose output is the other end of reader, and with the server's log.
func inPipe(t *testing.T, test func(t *testing.T, l *Log, reader *io.PipeReader, logged *bytes.Buffer)) {
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		logged := new(bytes.Buffer)
		l := New(writer, "the pipe", slog.New(slog.NewTextHandler(logged, nil)))
		l.Started(0)
		test(t, l, reader, logged)
	})
}

// endSession ends a session that owned n ephemeral znodes.
func endSession(l *Log, n, ephemeralsLeft int) {
	changes := slices.Repeat([]tree.Change{{Type: tree.Deleted, Path: []byte("/e")}}, n)
	l.SessionClosed(1, &tree.Result{Zxid: 1, Changes: changes}, ephemeralsLeft)
}

func TestStallIsReportedWithItsEnd(t *testing.T) {
	inPipe(t, func(t *testing.T, l *Log, reader *io.PipeReader, logged *bytes.Buffer) {
		time.Sleep(reportedDelay)
		require.Nil(t, l.Stall(), "no write waits yet")
		endSession(l, 10_000, 0)
		require.Equal(t, &fourletter.AuditStall{Output: "the pipe", Records: 10_001, DelayMs: 1000}, l.Stall())
		for range 90 {
			l.Tick(time.Now())
			time.Sleep(time.Second)
		}
		require.Equal(t, 2, strings.Count(logged.String(), `writes are waiting for the audit log" output="the pipe"`))

		go func() { _, _ = io.Copy(io.Discard, reader) }()
		synctest.Wait()
		l.Tick(time.Now())
		require.Nil(t, l.Stall())
		require.Contains(t, logged.String(), "caught up")
		l.Close()
		require.NotContains(t, logged.String(), "lost")
	})
}

func TestStopCountsWhatItLoses(t *testing.T) {
	inPipe(t, func(t *testing.T, l *Log, reader *io.PipeReader, logged *bytes.Buffer) {
		require.NoError(t, reader.Close())
		synctest.Wait()
		require.Equal(t, io.ErrClosedPipe.Error(), l.Stall().Cause())
		l.Close()
		require.Regexp(t, `audit log are lost.* records=2 .*closed pipe`, logged.String())
	})
}

// All ephemeral znodes that exist during a stall get their records. Those that other servers' clients
// go on creating do not exhaust the memory.
func TestRecordsOfSessionsAreBounded(t *testing.T) {
	inPipe(t, func(t *testing.T, l *Log, reader *io.PipeReader, logged *bytes.Buffer) {
		const existing, perSession = 2 * spareDeletions, 1000
		for left := existing - perSession; left >= 0; left -= perSession {
			endSession(l, perSession, left)
		}
		require.Equal(t, 1+existing, l.out.Backlog().Records)
		for range 2 * spareDeletions / perSession {
			endSession(l, perSession, 0)
		}
		require.InEpsilon(t, existing+spareDeletions, l.out.Backlog().Records, 0.05)

		l.Restored(from, alice, audit.Success)
		var text bytes.Buffer
		go func() { _, _ = io.Copy(&text, reader) }()
		l.Close()
		synctest.Wait()
		require.True(t, bytes.Contains(text.Bytes(), []byte("operation="+audit.OpRestore)))
		require.Contains(t, logged.String(), "omits ephemeral znodes")
	})
}
