package datacmd

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport"
	"quoll/transport/wire"
)

// A part of a backup comes back to a server that runs: what is missing, and with --overwrite what was changed.
func TestRestoreSubtree(t *testing.T) {
	s, dir := standalone(t)
	for _, line := range []string{
		"create /team t", "create /team/app hello", "create /team/app/a x", "create --acl world:anyone:cdra /team/app/b y", "create -c /team/app/c",
		"create -s /team/app/q-", "create -s /team/app/q-", "delete /team/app/q-0000000003", "create /team/app/c/d z",
	} {
		s.Must(line)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	r := clitest.Invoke(t, "", "backup", dir, backup)
	require.Zero(t, r.Code, r.Err)
	restore := func(args ...string) clitest.Result {
		t.Helper()
		done := clitest.Invoke(t, "", append([]string{"restore", "--server", s.Server, backup}, args...)...)
		require.Zero(t, done.Code, done.Err)
		return done
	}
	require.Equal(t, clitest.Result{Err: "0 created, 7 unchanged\n"}, restore("--path", "/team/app"))

	s.Must("set /team/app/a changed")
	s.Must("delete -r /team/app/c")
	s.Must("delete /team/app/b")
	s.Must("create /team/app/new n")
	want := clitest.Result{Out: "keep /team/app/a\ncreate /team/app/b\ncreate /team/app/c\ncreate /team/app/c/d\n"}
	want.Err = "dry run, nothing was changed: 3 created, 3 unchanged, 1 kept although they differ from the backup (see --overwrite)\n"
	require.Equal(t, want, restore("--path", "/team/app", "--dry-run"))
	require.Equal(t, want.Out, restore("--path", "/team/app").Out)
	require.Equal(t, "changed", s.Must("get /team/app/a"))
	require.Equal(t, "overwrite /team/app/a\n", restore("--path", "/team/app", "--overwrite").Out)
	require.Equal(t, "x", s.Must("get /team/app/a"))
	require.Equal(t, "n", s.Must("get /team/app/new"))
	require.Contains(t, s.Must("getAcl /team/app/b"), "cdra")

	s.Must("delete -r /team")
	restore("--path", "/team/app/q-0000000004")
	require.Equal(t, "/team/app/q-0000000005\n", s.Must("create -s /team/app/q-"), "numbers do not come twice")
	s.Must("create /other")
	r = clitest.Invoke(t, "", "restore", "--server", s.Server+"/other", backup, "--path", "/team")
	require.Zero(t, r.Code, r.Err)
	require.Equal(t, "z", s.Must("get /other/team/app/c/d"))

	r = clitest.Invoke(t, "", "restore", "--server", s.Server, backup, "--path", "/none")
	require.Equal(t, 1, r.Code)
	require.Contains(t, r.Err, `there is no "/none" in the backup`)
	r = clitest.Invoke(t, "", "restore", backup)
	require.Equal(t, cli.ExitUsage, r.Code)
}

// ACLs that would lock the restoring client out are set last, and an interrupted restore is
// completed by the next one.
func TestRestoreACLsLast(t *testing.T) {
	from, dir := standalone(t)
	for _, line := range []string{
		"create /app top", "create /app/q", "create -s /app/q/n-", "create -s /app/q/n-", "delete /app/q/n-0000000001",
		"setAcl /app/q world:anyone:r", "setAcl /app world:anyone:r",
	} {
		from.Must(line)
	}
	for _, c := range []struct{ before, flag string }{
		{"ls /", "--timeout=10s"},
		{"ls /", "--auth=digest:me:secret"},
		{"create --acl world:anyone:r,ip:127.0.0.1:cdrwa /app top", "--timeout=10s"}, // interrupted
		{"create --acl world:anyone:ra /app other", "--overwrite"},
	} {
		to, _ := standalone(t)
		to.Must(c.before)
		r := clitest.Invoke(t, "", "restore", dir, "--path", "/app", "--server", to.Server, c.flag)
		require.Zero(t, r.Code, r.Err)
		require.NotContains(t, r.Err, "may repeat")
		for _, line := range []string{"get /app", "getAcl /app", "getAcl /app/q", "ls /app/q"} {
			require.Equal(t, from.Must(line), to.Must(line), "%s after %v", line, c)
		}
		require.Contains(t, to.Must("stat /app/q"), "cversion = 3")
	}
}

func TestRestoreSaysThatItIsIncomplete(t *testing.T) {
	from, dir := standalone(t)
	for _, line := range []string{"create /app", "create /app/a", "create /app/z", "create /app/z/child"} {
		from.Must(line)
	}
	to := &clitest.Shell{T: t, Server: clitest.StartServer(t, func(c *quoll.Config) { c.EnforceQuota = true })}
	to.Must("create -p /app/z")
	to.Must("setquota -N 1 /app/z")
	for path, incomplete := range map[string]bool{"/app": true, "/none": false} {
		r := clitest.Invoke(t, "", "restore", dir, "--path", path, "--server", to.Server)
		require.Equal(t, 1, r.Code)
		require.Equal(t, incomplete, strings.Contains(r.Err, "the restore is incomplete"), r.Err)
		require.Equal(t, incomplete, strings.Contains(r.Err, "remove the cause"), r.Err)
	}
	to.Must("get /app/a")
}

// A znode that the client may not read is not said to differ.
func TestRestoreUnreadable(t *testing.T) {
	s, dir := standalone(t)
	for _, line := range []string{
		"create /app", "create --acl digest:me:aGFzaA==:cdrwa /app/closed 1", "create --acl world:anyone:a /app/unread 1",
		"create --acl world:anyone:r,digest:me:aGFzaA==:cdrwa /app/masked 1", "create /app/changed 1",
	} {
		s.Must(line)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	must(t, "backup", dir, backup)
	s.Must("set /app/changed 2")
	require.Contains(t, clitest.Invoke(t, "", "restore", backup, "--path", "/app", "--server", s.Server).Err,
		"1 unchanged, 1 kept although they differ from the backup (see --overwrite), 3 kept without comparison")
}

// cutAtSetACL breaks a client's connections at its first setACL, so that interim ACLs remain.
type cutAtSetACL struct{ transport.TCP }

func (n cutAtSetACL) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.TCP.Dial(ctx, addr)
	return cuttingConn{conn}, err
}

type cuttingConn struct{ net.Conn }

func (c cuttingConn) Write(b []byte) (int, error) {
	if len(b) >= 12 && wire.Op(binary.BigEndian.Uint32(b[8:])) == wire.OpSetACL {
		return 0, errors.Join(net.ErrClosed, c.Close())
	}
	return c.Conn.Write(b)
}

// An interrupted restore or undo grants nothing to a client on the same host, even one that runs the
// same command. Only its own user can finish it.
func TestInterruptedRestoreGrantsNothing(t *testing.T) {
	t.Setenv("QUOLL_RESTORE_PASSWORD", "")
	for _, command := range []string{"restore", "undo"} {
		const owner = " --auth digest:app:example "
		u := startUndoable(t, "create --acl auth::cdrwa"+owner+"/app secret", "create --acl auth::cdrwa"+owner+"/app/a secret")
		want := u.Must("getAcl" + owner + "/app")
		line := fmt.Sprintf("restore %s --path /app --to %s --server %s", u.dir, u.zxid(), u.Server)
		u.Must("delete -r" + owner + "/app")
		if command == "undo" {
			line = undoCommand.FindStringSubmatch(u.list("/app"))[1]
		}
		run := func(home string, network transport.Network) clitest.Result {
			t.Setenv("HOME", home)
			t.Setenv("USERPROFILE", home)
			return clitest.InvokeOn(t, network, "", strings.Fields(line)...)
		}
		operator := t.TempDir()
		require.Contains(t, run(operator, cutAtSetACL{}).Err, "is incomplete")
		require.Equal(t, 1, u.Run("get /app").Code)
		run(t.TempDir(), nil)
		require.Contains(t, u.Must("getAcl"+owner+"/app"), "quoll-restore")

		r := run(operator, nil)
		require.Zero(t, r.Code, r.Err)
		require.Equal(t, want, u.Must("getAcl"+owner+"/app"))
	}
}
