package datacmd

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/log/vfs"
)

// once runs a server for some commands.
func once(t *testing.T, dir string, lines ...string) (out []string) {
	server, err := quoll.Start(t.Context(), quoll.Config{DataDir: dir, ClientAddress: "127.0.0.1:0"})
	require.NoError(t, err)
	require.NoError(t, server.AwaitServing(t.Context()))
	s := &clitest.Shell{T: t, Server: server.ClientAddr()}
	for _, line := range lines {
		out = append(out, s.Must(line))
	}
	require.NoError(t, server.Shutdown(t.Context()))
	return out
}

// A server whose log is damaged in the middle does not start, and fsck says so beforehand. What it puts right, starts.
func TestFsck(t *testing.T) {
	dir := t.TempDir()
	once(t, dir, "create /first 1", "create /second 2", "create /third 3")
	r := clitest.Invoke(t, "", "fsck", dir)
	require.Zero(t, r.Code, r.Err)
	require.Contains(t, r.Out, "a server starts from "+dir)

	segment := filepath.Join(dir, "log.0000000001")
	b, err := os.ReadFile(segment)
	require.NoError(t, err)
	b[strings.Index(string(b), "/third")]++
	require.NoError(t, os.WriteFile(segment, b, 0o644))
	_, err = quoll.Start(t.Context(), quoll.Config{DataDir: dir, ClientAddress: "127.0.0.1:0"})
	require.Error(t, err)

	r = clitest.Invoke(t, "", "fsck", dir)
	require.Equal(t, 1, r.Code, r.Err)
	require.Contains(t, r.Out, cli.Plain(err))
	require.Contains(t, r.Out, "\n    quoll fsck --repair "+dir+"\n")
	lock, err := vfs.OS().Lock(filepath.Join(dir, "LOCK"))
	require.NoError(t, err)
	r = clitest.Invoke(t, "", "fsck", "--repair", dir)
	require.Equal(t, 2, r.Code)
	require.Contains(t, r.Err, "stop it first")
	require.NoError(t, lock.Close())

	r = clitest.Invoke(t, "", "fsck", "--repair", "--json", dir)
	require.Equal(t, 1, r.Code, r.Err)
	var found finding
	require.NoError(t, json.Unmarshal([]byte(r.Out), &found))
	moved, _ := filepath.Glob(filepath.Join(dir, "quarantine", "0001-*-corrupt-*", "log.0000000001"))
	require.Len(t, moved, 1)
	require.Equal(t, moved, found.Moved)
	require.Zero(t, clitest.Invoke(t, "", "fsck", dir).Code)
	require.Equal(t, []string{"first\nsecond\nzookeeper\n"}, once(t, dir, "ls /"))
}

// With a zoo.cfg, fsck knows what the server will: here, that there are others to learn from.
func TestFsckOfAMember(t *testing.T) {
	dir := t.TempDir()
	once(t, dir, "create /first 1")
	config := filepath.Join(t.TempDir(), "zoo.cfg")
	require.NoError(t, os.WriteFile(config, []byte("dataDir="+dir+"\nclientPort=2181\nserver.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\nserver.3=127.0.0.1:5:6\n"), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("2\r\n"), 0o644))
	r := clitest.Invoke(t, "", "fsck", config)
	require.Zero(t, r.Code, r.Err)
	require.Contains(t, r.Out, "this is the data of server 1; server 2 takes it over")

	segment := filepath.Join(dir, "log.0000000001")
	require.NoError(t, os.Rename(segment, segment+".old"))
	r = clitest.Invoke(t, "", "fsck", config)
	require.Equal(t, 2, r.Code)
	require.Contains(t, r.Err, "no Quoll data")
}

// What decides besides the log is decided by the server itself: here, that the data of an ensemble are not served by one alone.
func TestFsckRehearses(t *testing.T) {
	dir := t.TempDir()
	configs := clitest.Ensemble(t, 3, dir)
	servers := clitest.RunServers(t, configs)
	s := &clitest.Shell{T: t, Server: servers[0].ClientAddr()}
	s.Must("create /a")
	for _, server := range servers {
		require.NoError(t, server.Shutdown(t.Context()))
	}

	data := filepath.Join(dir, "server.1")
	config := filepath.Join(dir, "zoo.cfg")
	require.NoError(t, os.WriteFile(config, []byte("dataDir="+data+"\nclientPort=2181\n"), 0o644))
	before, err := os.ReadDir(data)
	require.NoError(t, err)
	r := clitest.Invoke(t, "", "fsck", config)
	require.Equal(t, 2, r.Code, r.Err)
	require.Contains(t, r.Out, "quoll recover")
	after, err := os.ReadDir(data)
	require.NoError(t, err)
	require.Equal(t, before, after)
	require.NoError(t, os.WriteFile(filepath.Join(data, "newensemble"), nil, 0o644))
	r = clitest.Invoke(t, "", "fsck", config)
	require.Zero(t, r.Code, r.Out+r.Err)
}
