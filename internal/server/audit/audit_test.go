package audit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
)

func TestEvent(t *testing.T) {
	at := time.Date(2026, 12, 18, 19, 4, 5, 67e6, time.UTC)
	for want, e := range map[string]Event{
		"2026-12-18 19:04:05,067 INFO audit.Slf4jAuditLogger: session=0x10\tuser=10.0.0.1,bob\tip=10.0.0.1\toperation=create\tznode=/a b\tznode_type=persistent\tresult=success\n": {
			Session: 16, User: "10.0.0.1,bob", IP: "10.0.0.1", Operation: OpCreate, Path: "/a b", Type: "persistent", Result: Success,
		},
		"2026-12-18 19:04:05,067 INFO audit.Slf4jAuditLogger: user=root\toperation=serverStart\tresult=success\n": {User: "root", Operation: OpStart, Result: Success},
		`2026-12-18 19:04:05,067 INFO audit.Slf4jAuditLogger: znode=/ä\n\tresult=success\x1b[2J\u2028\xff\\n` + "\tresult=failure\n": {
			Path: "/ä\n\tresult=success\x1b[2J\u2028\xff\\n", Result: Failure,
		},
	} {
		require.Equal(t, want, string(e.Append(nil, at)))
	}
}

// Whatever clients write, an event is one line with its own fields.
func TestTextStaysText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		path := string(rapid.SliceOf(rapid.Byte()).Draw(t, "path"))
		other := string(rapid.SliceOf(rapid.Byte()).Draw(t, "other"))
		e, f := Event{Path: "/" + path, Result: Success}, Event{Path: "/" + other, Result: Success}
		line := string(e.Append(nil, time.Time{}))
		require.Equal(t, path == other, line == string(f.Append(nil, time.Time{})), "two paths never look alike")
		body, ok := strings.CutSuffix(line, "\tresult=success\n")
		require.True(t, ok)
		require.NotContains(t, body, "\t")
		require.False(t, strings.ContainsFunc(body, func(r rune) bool { return !unicode.IsPrint(r) }))
	})
}

func TestLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	out, err := OpenFile(path)
	require.NoError(t, err)
	l := New(out)
	l.Add(&Event{Path: "/1", Result: Success})
	require.Eventually(t, func() bool { text, _ := os.ReadFile(path); return strings.Count(string(text), "\n") == 1 }, 5*time.Second, time.Millisecond)
	require.NoError(t, os.Rename(path, path+".1"))
	l.Add(&Event{Path: "/last", Result: Success})
	require.Zero(t, l.Close())
	l.Add(&Event{Path: "/never", Result: Success})
	text, err := os.ReadFile(path)
	require.NoError(t, err, "the very next record begins a new file")
	require.True(t, strings.HasSuffix(string(text), "znode=/last\tresult=success\n"))
	_, err = OpenFile(t.TempDir())
	require.Error(t, err)
}
