package clients

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A connection is passed to the Replica only with its lock held. The race detector would notice a
// violation only in the rare run where the Replica ends a connection during a write, so this test
// inspects the source.
func TestConnectionsAreLocked(t *testing.T) {
	names, err := filepath.Glob("*.go")
	require.NoError(t, err)
	steps := regexp.MustCompile(`(?m)^}|holds\s+(// )?c\.mu|(defer )?\bc\.mu\.(Lock|Unlock)|&c\.Conn\b`)
	uses := 0
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		held := false
		for _, at := range steps.FindAllIndex(text, -1) {
			switch string(text[at[0]:at[1]]) {
			case "&c.Conn":
				uses++
				require.True(t, held, "%s:%d: lock c.mu, or say that the caller holds c.mu", name, 1+bytes.Count(text[:at[0]], []byte("\n")))
			case "}", "c.mu.Unlock":
				held = false
			default:
				held = true
			}
		}
	}
	require.NotZero(t, uses)
}
