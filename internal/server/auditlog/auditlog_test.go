package auditlog

import (
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/server/audit"
	"quoll/replica"
	"quoll/session"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

var (
	from  = netip.MustParseAddr("192.0.2.1")
	alice = []zab.AuthID{{Scheme: zab.SchemeDigest, ID: "alice:secret-hash"}}
)

// record runs use on a Log that was started at zxid 10, closes it, and returns the lines between
// those for the start and the stop.
func record(t *testing.T, use func(l *Log)) []string {
	file := filepath.Join(t.TempDir(), "audit.log")
	l, err := Open(file, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	l.Started(10)
	use(l)
	l.Close()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	require.Contains(t, lines[0], "operation="+audit.OpStart)
	require.Contains(t, lines[len(lines)-1], "operation="+audit.OpStop)
	return lines[1 : len(lines)-1]
}

func submit(l *Log, t replica.Ticket, op wire.Op, body []byte) {
	l.Submitted(t.Conn, from, &replica.Handled{Step: replica.StepSubmit, Ticket: t, Request: zab.Request{Op: int32(op), Auth: alice, Body: body}})
}

// Every combination of outcomes for three writes of one connection, interleaved with another's.
func TestEachWriteIsLoggedOnceAndInOrder(t *testing.T) {
	outcomes := []struct {
		result *tree.Result
		want   string
	}{{&tree.Result{}, audit.Success}, {&tree.Result{Code: wire.NoNode}, audit.Failure}, {nil, audit.Failure}, {nil, audit.Invoked}}
	const combinations = 4 * 4 * 4
	want := map[session.ConnID][]string{}
	lines := record(t, func(l *Log) {
		for seq := range uint64(3) {
			for conn := range session.ConnID(combinations) {
				path := fmt.Sprintf("/%d/%d", conn, seq)
				submit(l, replica.Ticket{Conn: conn, Seq: seq}, wire.OpDelete, (&wire.PathVersionRequest{Path: []byte(path)}).Append(nil))
				want[conn] = append(want[conn], path+"\tresult="+outcomes[conn>>(2*seq)&3].want)
			}
		}
		for conn := range session.ConnID(combinations) {
			if conn%3 == 0 {
				l.Disconnected(conn) // its writes may still commit
			}
			for seq := range uint64(3) {
				if o := outcomes[conn>>(2*seq)&3]; o.want != audit.Invoked {
					l.Completed(replica.Ticket{Conn: conn, Seq: seq}, o.result)
				}
			}
		}
	})
	got := map[session.ConnID][]string{}
	for _, line := range lines {
		_, entry, _ := strings.Cut(line, "znode=")
		var conn session.ConnID
		_, err := fmt.Sscanf(entry, "/%d/", &conn)
		require.NoError(t, err)
		got[conn] = append(got[conn], entry)
	}
	require.Equal(t, want, got)
}

func TestHashesAreNotLogged(t *testing.T) {
	lines := record(t, func(l *Log) {
		acl := []wire.ACL{{Perms: wire.PermAll, Scheme: zab.SchemeDigest, ID: "bob:secret-hash"}}
		submit(l, replica.Ticket{}, wire.OpSetACL, (&wire.SetACLRequest{Path: []byte("/a"), ACL: acl}).Append(nil))
		l.Restored(from, alice, audit.Success)
	})
	require.Len(t, lines, 2)
	text := strings.Join(lines, "\n")
	require.Contains(t, text, "user=alice\t")
	require.Contains(t, text, "bob")
	require.NotContains(t, text, "secret")
}

func TestReplayIsNotLoggedAgain(t *testing.T) {
	lines := record(t, func(l *Log) {
		for z, path := range map[zab.Zxid]string{10: "/replayed", 11: "/new"} {
			l.SessionClosed(1, &tree.Result{Zxid: z, Changes: []tree.Change{{Type: tree.Deleted, Path: []byte(path)}}}, 0)
		}
	})
	require.Len(t, lines, 1)
	require.Contains(t, lines[0], "znode=/new\t")
}

func TestNilLogDoesNothing(t *testing.T) {
	require.NotPanics(t, func() {
		var l *Log
		l.Started(1)
		submit(l, replica.Ticket{}, wire.OpDelete, nil)
		l.Completed(replica.Ticket{}, nil)
		l.Disconnected(1)
		l.SessionClosed(1, &tree.Result{}, 0)
		l.Tick(time.Now())
		require.Nil(t, l.Stall())
		require.True(t, l.Await(0, nil, nil))
		l.Restored(from, alice, audit.Success)
		l.Close()
	})
}
