package datacmd

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

func TestPurgeAdvisesFsckOnlyForCorruption(t *testing.T) {
	dir := t.TempDir()
	once(t, dir, "create /first", "create /second", "create /third")
	unreadable := filepath.Join(dir, "snapshot.0000010000000001")
	require.NoError(t, os.Mkdir(unreadable, 0o755))
	r := clitest.Invoke(t, "", "purge", dir)
	require.Contains(t, r.Err, "nothing was removed")
	require.NotContains(t, r.Err, "fsck")
	require.NoError(t, os.Remove(unreadable))

	segment := filepath.Join(dir, "log.0000000001")
	b, err := os.ReadFile(segment)
	require.NoError(t, err)
	b[strings.Index(string(b), "/second")]++
	require.NoError(t, os.WriteFile(segment, b, 0o644))
	require.Contains(t, clitest.Invoke(t, "", "purge", dir).Err, "run quoll fsck")
}

// A Quoll server also closes a connection that lacks TLS or exceeds maxClientCnxns.
func TestBackupNamesTheCausesOfAClosedConnection(t *testing.T) {
	server := clitest.ConnServer(t, func(conn net.Conn) {
		_ = conn.(*net.TCPConn).CloseWrite()
		_, _ = io.Copy(io.Discard, conn)
	})
	r := clitest.Invoke(t, "", "backup", "--server="+server, filepath.Join(t.TempDir(), "backup"))
	require.NotZero(t, r.Code)
	require.Regexp(t, "closed the connection.*Quoll server.*too many connections.*--tls-ca", r.Err)
}
