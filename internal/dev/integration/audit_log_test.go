package integration

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/transport/wire"
	"quoll/tree"
)

// auditLog makes the Config of servers that write audit logs, and returns what is in that of server i, without times, sessions and
// lines about the server.
func auditLog(t *testing.T) (adjust func(*quoll.Config), lines func(i int) []string) {
	dir := t.TempDir()
	file := func(i string) string { return filepath.Join(dir, "audit"+i) }
	adjust = func(c *quoll.Config) {
		fromLoopback(c)
		c.Audit, c.AuditFile = true, file(c.MyID.String())
	}
	lead := regexp.MustCompile(`^.{23} INFO audit\.Slf4jAuditLogger: (session=0x[0-9a-f]+\t)?`)
	return adjust, func(i int) (all []string) {
		text, err := os.ReadFile(file(string(rune('1' + i))))
		require.NoError(t, err)
		for line := range strings.Lines(string(text)) {
			require.Regexp(t, lead, line)
			if line = lead.ReplaceAllString(line, ""); !strings.Contains(line, "operation=server") {
				all = append(all, strings.TrimSuffix(line, "\n"))
			}
		}
		return all
	}
}

// Each change that a client asks for is one line in the log of its server, with what came of it.
func TestAuditLog(t *testing.T) {
	adjust, lines := auditLog(t)
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		c := e.session(1)
		c.requireOK(1, wire.OpAuth, auth("digest", "bob:secret"))
		c.requireOK(2, wire.OpCreate, create("/a-", "", wire.PersistentSequential))
		c.requireOK(3, wire.OpGetData, plain("/"))
		c.requireOK(4, wire.OpSync, onPath("/"))
		c.refuses(wire.BadArguments, 5, wire.OpSetData, setData("/b\nresult=success", "", -1))
		acl := wire.SetACLRequest{Path: []byte("/a-0000000000"), Version: -1, ACL: []wire.ACL{
			{Perms: wire.PermAll, Scheme: "world", ID: "anyone"}, {Perms: wire.PermRead, Scheme: "digest", ID: "bob:hash"},
		}}
		c.requireOK(6, wire.OpSetACL, acl.Append)
		c.requireOK(7, wire.OpMulti, multi(
			wire.MultiOp{Op: wire.OpCheck, Path: []byte("/"), Version: -1},
			wire.MultiOp{Op: wire.OpCreate, Path: []byte("/m-"), ACL: wire.OpenACL, Flags: wire.EphemeralSequential},
			wire.MultiOp{Op: wire.OpSetData, Path: []byte("/a-0000000000"), Version: -1},
		))
		c.requireOK(8, wire.OpMulti, multi(wire.MultiOp{Op: wire.OpDelete, Path: []byte("/a-0000000000"), Version: -1}, wire.MultiOp{Op: wire.OpDelete, Path: []byte("/none")}))
		c.requireOK(9, wire.OpDelete, deletion("/a-0000000000", -1))
		c.requireOK(10, wire.OpCloseSession, nil)
		e.converge() // the end of the session is in each log
	})
	const who = "user=127.0.0.1,bob\tip=127.0.0.1\toperation="
	require.Equal(t, []string{
		who + "create\tznode=/a-0000000000\tznode_type=persistent_sequential\tresult=success",
		who + `setData` + "\t" + `znode=/b\nresult=success` + "\tresult=failure",
		who + "setAcl\tznode=/a-0000000000\tacl=world:anyone:cdrwa,digest:bob:x:r\tresult=success",
		who + "create\tznode=/m-0000000001\tznode_type=ephemeral_sequential\tresult=success",
		who + "setData\tznode=/a-0000000000\tresult=success",
		who + "multiOperation\tresult=failure",
		who + "delete\tznode=/a-0000000000\tresult=success",
	}, lines(1)[:7])
	for i := range 3 {
		all := lines(i)
		require.Regexp(t, "^user=.*\toperation=ephemeralZNodeDeletionOnSessionCloseOrExpire\tznode=/m-0000000001\tresult=success$", all[len(all)-1])
		require.Len(t, all, 1+7*map[bool]int{true: 1}[i == 1])
	}
}

// The HTTP restore raises a counter in one step, under the operator's name.
func TestAuditLogOfARaisedCounter(t *testing.T) {
	audited, lines := auditLog(t)
	const marker = "/a/" + tree.CounterPrefix + "2000000000"
	inEnsemble(t, 3, 0, func(cfg *quoll.Config) { audited(cfg); withRestore(cfg) }, func(e *ensemble) {
		c := e.session(0)
		c.requireOK(1, wire.OpCreate, create("/a", "", wire.Persistent))
		c.requireOK(2, wire.OpCreate, create(marker, "", wire.Persistent))
		c.requireOK(3, wire.OpDelete, deletion(marker, -1))
		file := e.snapshot(0)
		c.requireOK(4, wire.OpDelete, deletion("/a", -1))
		e.mustRestore(1, file)
		c.requireOK(5, wire.OpCreate, create("/a/", "", wire.PersistentSequential))
		c.requireOK(6, wire.OpExists, plain("/a/2000000000"))
		e.converge()
	})
	require.Regexp(t, "user=.*super.*\toperation=create\tznode="+marker+"\t.*result=success", strings.Join(lines(1), "\n"))
}

// A client that hangs up right behind its request has asked all the same.
func TestAuditLogOfClientsThatLeave(t *testing.T) {
	adjust, lines := auditLog(t)
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		c := e.session(0)
		c.send(request(1, wire.OpCreate, create("/a", "", 0)))
		c.nc.Close()
		time.Sleep(time.Second)
		e.stop(0)
	})
	require.Len(t, lines(0), 1)
	require.Regexp(t, "operation=create\tznode=/a\tznode_type=persistent\tresult=(success|invoked)$", lines(0)[0])
}

// Each request of a pipeline gets its own result, and one that fails names its znode.
func TestAuditLogOfAPipeline(t *testing.T) {
	adjust, lines := auditLog(t)
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		c := e.session(0)
		acl := wire.SetACLRequest{Path: []byte("/none"), Version: -1, ACL: wire.OpenACL}
		c.send(slices.Concat(request(1, wire.OpMulti, multi()), request(2, wire.OpSetACL, acl.Append),
			request(3, wire.OpSync, onPath("/")), request(4, wire.OpCreate, create("/a", "", 0))))
		for range 4 {
			c.reply()
		}
	})
	require.Len(t, lines(0), 2)
	require.Regexp(t, "setAcl\tznode=/none\t.*result=failure$", lines(0)[0])
	require.Regexp(t, "create\tznode=/a\t.*result=success$", lines(0)[1])
}

// A multi of one operation may fail, and so may a request that gets no txn. To close a local session is no reason for a line.
func TestAuditLogOfFailures(t *testing.T) {
	audited, lines := auditLog(t)
	var log logRecorder
	adjust := func(c *quoll.Config) {
		audited(c)
		localSessions(false)(c)
		c.Logger = log.logger()
	}
	inEnsemble(t, 1, 0, adjust, func(e *ensemble) {
		c, leaves := e.local(0), e.local(0)
		c.refuses(wire.EphemeralOnLocalSession, 1, wire.OpCreate, create("/e", "", wire.Ephemeral))
		c.requireOK(2, wire.OpMulti, multi(wire.MultiOp{Op: wire.OpDelete, Path: []byte("/none")}))
		leaves.requireOK(1, wire.OpCloseSession, nil)
		leaves.ends()
		require.Empty(t, log.said())
	})
	require.Regexp(t, "^.*znode=/e\t.*result=failure\n.*multiOperation\tresult=failure$", strings.Join(lines(0), "\n"))
}
