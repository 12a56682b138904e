package znodecmd

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// An error code has several causes, and a flag exists only in some commands.
func TestAdviceFitsTheRequest(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t, func(c *quoll.Config) {
		c.SkipACL, c.ReconfigEnabled = true, true
	})}
	s.Must("create -p /a/b")
	const parents = "parent znode /x/y does not exist; use -p to create missing ancestors\n"
	for line, want := range map[string]string{
		"create /x/y/z":               parents,
		"create -c /x/y/z":            parents,
		"set -c /x/y/z 1":             parents,
		"create /q --acl auth::cdrwa": "the scheme auth without --auth",
		"create --ttl=1m /q":          "TTL znodes require",
		"delete /zookeeper":           "system znodes cannot be deleted",
		"set /zookeeper/config x":     "only a membership change can write it",
		"reconfig --remove 1":         "a standalone server",
	} {
		r := s.Run(line)
		require.Equal(t, cli.ExitFailure, r.Code, line)
		require.Contains(t, r.Err, want, line)
	}
	require.Contains(t, clitest.Invoke(t, "create /x/y/z", "shell", "--server="+s.Server).Err, parents)

	for line, want := range map[string]string{ // a transaction has neither -p nor --recursive
		"create /x/y":    "parent znode /x does not exist; nothing was changed",
		"create -c /x/y": "parent znode /x does not exist; nothing was changed",
		"delete /a":      "znode has children; delete them on earlier lines; nothing was changed",
	} {
		require.Contains(t, clitest.Invoke(t, line, "txn", "--server="+s.Server).Err, want, line)
	}

	chroot := &clitest.Shell{T: t, Server: s.Server + "/missing"}
	for _, line := range []string{"create /a", "create -p /a/b"} {
		require.Contains(t, chroot.Run(line).Err, "parent znode / does not exist; create the chroot", line)
	}
}

func TestRejectedReconfig(t *testing.T) {
	dir := t.TempDir()
	logged, err := os.Create(filepath.Join(dir, "log"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, logged.Close()) })
	configs := clitest.Ensemble(t, 2, t.TempDir())
	for i := range configs {
		configs[i].NoSync, configs[i].SkipACL = true, true
		configs[i].ReconfigEnabled, configs[i].Logger = true, slog.New(slog.NewTextHandler(logged, nil))
	}
	s := &clitest.Shell{T: t, Server: clitest.RunServers(t, configs)[0].ClientAddr()}

	r := s.Run("reconfig --add server.4=127.0.0.1:2888")
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Contains(t, r.Err, "the leader rejected the membership, and nothing has changed")
	require.Contains(t, r.Err, "a Quoll leader logs the reason")
	require.NotContains(t, r.Err, "deleted")
	reason := regexp.MustCompile(`membership change .* was refused.* why=.*server\.4`)
	require.Eventually(t, func() bool { return reason.MatchString(clitest.ReadFile(t, dir, "log")) },
		time.Minute, time.Millisecond)

	require.Contains(t, s.Run("reconfig --remove 2 -v 123").Err, "quoll config shows the current one")
}

func TestOtherNamesForDelete(t *testing.T) {
	server := "--server=" + clitest.StartFake(t).Addr
	const hint = `; did you mean "delete"?`
	for _, line := range []string{"rm /a", "rm -r /a", "rmdir /a", "del /a", "remove /a", "help rm"} {
		r := clitest.Invoke(t, "", append(strings.Fields(line), server)...)
		require.Equal(t, cli.ExitUsage, r.Code, line)
		require.Contains(t, r.Err, hint, line)
		require.Equal(t, 1, strings.Count(r.Err, "did you mean"), r.Err)

		r = clitest.Invoke(t, line, "shell", server)
		require.Equal(t, cli.ExitFailure, r.Code, line)
		require.Contains(t, r.Err, hint, line)
	}
	require.NotContains(t, clitest.Invoke(t, "", "ls", "/", "rm").Err, hint)
}
