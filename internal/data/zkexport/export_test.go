package zkexport

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/data/restore"
	"quoll/internal/data/zkdata"
	_ "quoll/internal/dev/proptest"
	"quoll/log/vfs"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// The flags of a create request.
const (
	persistent = 0
	container  = 4
	withTTL    = 5
)

// history builds a tree from requests, as a server does.
type history struct {
	*tree.Tree
	pending  *tree.Pending
	sessions []zab.SessionID
}

func newHistory() *history {
	h := &history{Tree: tree.New(tree.Options{ExtendedTypes: true, SkipACL: true, X509: true})}
	h.pending = tree.NewPending(h.Tree)
	h.open(1, [16]byte{1})
	return h
}

func (h *history) submit(session zab.SessionID, op wire.Op, body []byte) *tree.Result {
	z := max(h.Applied(), zab.MakeZxid(3, 0)) + 1
	var r tree.Result
	h.Apply(zab.Txn{Zxid: z, Data: h.pending.Prepare(&zab.Request{Session: session, Op: int32(op), Body: body}, z, int64(z%1000)*7, nil)}, &r)
	h.pending.Committed(z)
	return &r
}

func (h *history) open(id zab.SessionID, password [16]byte) {
	body := jute.AppendBuffer(jute.AppendInt(nil, 4000+int32(len(h.sessions))), password[:])
	h.sessions = append(h.sessions, h.submit(id, wire.OpCreateSession, body).Opened)
}

func (h *history) create(session zab.SessionID, path string, data []byte, acl []wire.ACL, flags int32) wire.Code {
	op, body := wire.OpCreate, jute.AppendInt(wire.AppendACLs(jute.AppendBuffer(jute.AppendString(nil, path), data), acl), flags)
	switch {
	case flags == container:
		op = wire.OpCreateContainer
	case flags >= withTTL:
		op, body = wire.OpCreateTTL, jute.AppendLong(body, 60000)
	}
	return h.submit(session, op, body).Code
}

func drawHistory(t *rapid.T) *history {
	h := newHistory()
	paths := rapid.StringMatching(`(/[aä]){1,3}`)
	data := rapid.SampledFrom([][]byte{nil, {}, {0}, []byte("/"), make([]byte, 5000)})
	acls := rapid.SliceOfN(rapid.SampledFrom([]wire.ACL{
		wire.OpenACL[0], {Perms: wire.PermRead, Scheme: zab.SchemeIP, ID: "10.0.0.0/8"}, {Perms: wire.PermWrite, Scheme: zab.SchemeDigest, ID: "a:b"},
	}), 1, 3)
	for range rapid.IntRange(0, 60).Draw(t, "requests") {
		session, path := rapid.SampledFrom(h.sessions).Draw(t, "session"), paths.Draw(t, "path")
		named := jute.AppendString(nil, path)
		switch rapid.IntRange(0, 9).Draw(t, "kind") {
		case 0:
			h.open(zab.SessionID(rapid.Uint64Range(0, 254).Draw(t, "server")<<56), [16]byte{2})
		case 1:
			h.submit(session, wire.OpDelete, jute.AppendInt(named, -1))
		case 2:
			h.submit(session, wire.OpSetData, jute.AppendInt(jute.AppendBuffer(named, data.Draw(t, "data")), -1))
		case 3:
			h.submit(session, wire.OpSetACL, jute.AppendInt(wire.AppendACLs(named, acls.Draw(t, "acl")), -1))
		default:
			h.create(session, path, data.Draw(t, "data"), acls.Draw(t, "acl"), rapid.Int32Range(0, 6).Draw(t, "flags"))
		}
	}
	return h
}

func target(t require.TestingT, version string, to Target, rules ...string) Target {
	if version != "" {
		require.NoError(t, to.Version.UnmarshalText([]byte(version)))
	}
	for _, text := range rules {
		var r HostRule
		require.NoError(t, r.UnmarshalText([]byte(text)))
		to.HostACL = append(to.HostACL, r)
	}
	return to
}

func open(t require.TestingT, disk vfs.FS, name string) io.Reader {
	f, err := disk.Open(name)
	require.NoError(t, err)
	return io.NewSectionReader(f, 0, math.MaxInt64)
}

func text(t require.TestingT, disk vfs.FS, name string) string {
	b, err := io.ReadAll(open(t, disk, name))
	require.NoError(t, err)
	return string(b)
}

// imported returns the tree that an import makes of an export.
func imported(t require.TestingT, e *Export) *tree.Tree {
	disk := vfs.NewMem()
	require.NoError(t, e.Write(disk, "/new", 0, 0))
	state, report, err := zkdata.LoadSnapshot(open(t, disk, fmt.Sprintf("/new/snapshot.%x", uint64(e.content.Zxid))))
	require.NoError(t, err)
	require.Equal(t, &zkdata.Report{Epoch: report.Epoch}, report)
	state.Last = zkdata.Zxid(e.content.Zxid)
	back, err := restore.FromZooKeeper(state)
	require.NoError(t, err)
	return back
}

// listing describes everything that ZooKeeper's format can hold.
func listing(t *tree.Tree) (lines []string) {
	c := t.Content()
	for _, s := range c.Sessions {
		lines = append(lines, fmt.Sprint(s.ID, s.TimeoutMs, s.Ephemerals))
	}
	for z := range c.Znodes {
		lines = append(lines, fmt.Sprint(string(z.Path), z.Data == nil, *z))
	}
	slices.Sort(lines)
	return lines
}

func TestImportReversesExport(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := drawHistory(t)
		e, err := Prepare(h.Tree, target(t, "3.9", Target{ExtendedTypes: true}))
		require.NoError(t, err)
		require.Empty(t, e.Notes)
		require.Equal(t, listing(h.Tree), listing(imported(t, e)))
	})
}

func TestWhatTheTargetWouldLose(t *testing.T) {
	h := newHistory()
	host := []wire.ACL{{Perms: wire.PermRead, Scheme: zab.SchemeHost, ID: "Example.com"}}
	x509 := []wire.ACL{{Perms: wire.PermRead, Scheme: zab.SchemeX509, ID: "CN=a"}}
	for _, code := range []wire.Code{
		h.create(h.sessions[0], "/container", nil, wire.OpenACL, container), h.create(h.sessions[0], "/ttl", nil, wire.OpenACL, withTTL),
		h.create(h.sessions[0], "/host", nil, host, persistent), h.create(h.sessions[0], "/x509", nil, x509, persistent),
	} {
		require.Equal(t, wire.OK, code)
	}
	for _, c := range []struct {
		to      Target
		refused []string
	}{
		{target(t, "", Target{}), []string{"/container", "/ttl", "/host"}},
		{target(t, "3.4.14", Target{ExtendedTypes: true}), []string{"/container", "/ttl", "/host", "/x509"}},
		{target(t, "3.5.3-beta", Target{ExtendedTypes: true, KeepACLs: true}), []string{"/ttl"}},
		{target(t, "3.5", Target{ExtendedTypes: true}, "other.com=10.0.0.1"), []string{"/host"}},
		{target(t, "3.9.6", Target{}, "example.com=10.0.0.1"), []string{"/ttl"}},
	} {
		_, err := Prepare(h.Tree, c.to)
		require.ErrorIs(t, err, errUnsupported)
		for _, path := range []string{"/container", "/ttl", "/host", "/x509"} {
			if slices.Contains(c.refused, path) {
				require.ErrorContains(t, err, path)
			} else {
				require.NotContains(t, err.Error(), path)
			}
		}
	}

	convert := func(to Target, path string) (zab.SessionID, []wire.ACL) {
		e, err := Prepare(h.Tree, to)
		require.NoError(t, err)
		require.NotEmpty(t, e.Notes)
		back := imported(t, e)
		id, _ := back.Lookup([]byte(path))
		return back.Owner(id), back.ACL(id)
	}
	lenient := Target{MakePersistent: true, KeepACLs: true}
	owner, _ := convert(target(t, "3.4", lenient), "/container")
	require.Zero(t, owner)
	owner, _ = convert(target(t, "3.9", lenient), "/container")
	require.Equal(t, zkdata.OwnerContainer, int64(owner), "only what would be deleted is converted")
	owner, _ = convert(target(t, "3.9", lenient), "/ttl")
	require.Zero(t, owner)
	_, acl := convert(lenient, "/host")
	require.Equal(t, host, acl, "an empty ACL would grant everything")
	_, acl = convert(target(t, "", lenient, "example.com=10.0.0.1", "EXAMPLE.com=10.1.0.0/16"), "/host")
	require.Equal(t, []wire.ACL{{Perms: wire.PermRead, Scheme: "ip", ID: "10.0.0.1"}, {Perms: wire.PermRead, Scheme: "ip", ID: "10.1.0.0/16"}}, acl)
}

func TestSessionsWithOtherPasswordsAreListed(t *testing.T) {
	h := newHistory()
	const id = 1<<56 | 77
	h.open(id, tree.DerivePassword(id))
	e, err := Prepare(h.Tree, Target{})
	require.NoError(t, err)
	require.Equal(t, 2, e.Sessions)
	require.Equal(t, h.sessions[:1], e.Expiring)
}

// Whichever operation fails, Write reports it, and succeeds in the same directory afterwards.
func TestWriteResumes(t *testing.T) {
	e, err := Prepare(newHistory().Tree, Target{})
	require.NoError(t, err)
	for step := 1; ; step++ {
		disk := vfs.NewMem()
		faulty := vfs.NewFault(disk, vfs.FailAt(step, vfs.ErrFull))
		if err = e.Write(faulty, "/new", 9, 9); faulty.Changes() < step {
			require.NoError(t, err)
			require.Greater(t, step, 9)
			break
		}
		require.ErrorIs(t, err, vfs.ErrFull)
		require.NoError(t, e.Write(disk, "/new", 2, 5))
		names, _ := disk.List("/new")
		require.Equal(t, []string{"acceptedEpoch", "currentEpoch", "snapshot.30000000001"}, names)
		require.Equal(t, "1023", text(t, disk, "/new/currentEpoch"), "the epoch of the zxid")
		require.Equal(t, "1535", text(t, disk, "/new/acceptedEpoch"))

		_, err = disk.Create("/new/log.1")
		require.NoError(t, err)
		require.ErrorContains(t, e.Write(disk, "/new", 0, 0), "log.1")
		require.Equal(t, "1023", text(t, disk, "/new/currentEpoch"))
	}
	require.ErrorContains(t, e.Write(vfs.NewMem(), "/new", 0, zab.MaxEpoch), "too high")
}

func TestInvalidFlags(t *testing.T) {
	for _, text := range []string{"", "3", "3.3.6", "3.11", "4.0", "3.9.x"} {
		require.Error(t, new(Version).UnmarshalText([]byte(text)), text)
	}
	for _, text := range []string{"", "a", "a=", "=10.0.0.1", "a=b", "a=::1", "a=10.0.0.0/33"} {
		require.Error(t, new(HostRule).UnmarshalText([]byte(text)), text)
	}
}

// Malformed quotas that an earlier release stored still load, but only a recent ZooKeeper gets them.
func TestMalformedQuotas(t *testing.T) {
	for dir, limits := range map[string]string{"/zookeeper/quota/app": "count=10k,bytes=-1", "/zookeeper/quota": "count=1"} {
		h := newHistory()
		h.create(h.sessions[0], dir, nil, wire.OpenACL, persistent)
		create := wire.CreateRequest{Path: []byte(dir + "/zookeeper_LIMITS"), Data: []byte(limits), ACL: wire.OpenACL}
		z := h.Applied() + 1
		txn := h.pending.Prepare(&zab.Request{Session: h.sessions[0], Op: int32(wire.OpCreate), Body: create.Append(nil)}, z, 0, nil)
		h.Apply(zab.Txn{Zxid: z, Data: bytes.Replace(txn, []byte("LIMITS"), []byte("limits"), 1)}, new(tree.Result))
		for _, version := range []string{"", "3.8.4", "3.9.6", "3.9"} {
			_, err := Prepare(h.Tree, target(t, version, Target{}))
			require.ErrorContains(t, err, dir+"/zookeeper_limits")
		}
		for _, version := range []string{"3.9.7", "3.10", "3.10.0"} {
			e, err := Prepare(h.Tree, target(t, version, Target{}))
			require.NoError(t, err)
			require.Equal(t, listing(h.Tree), listing(imported(t, e)))
		}
	}
}

func TestDeepTrees(t *testing.T) {
	if testing.Short() {
		t.Skip("builds large trees")
	}
	h := newHistory()
	create := func(path, data string) {
		require.Equal(t, wire.OK, h.create(h.sessions[0], path, []byte(data), wire.OpenACL, persistent))
	}
	refusal := func(version string) error {
		_, err := Prepare(h.Tree, target(t, version, Target{}))
		return err
	}
	for depth := 1; depth <= maxDepth; depth++ {
		create(strings.Repeat("/a", depth), "")
	}
	require.NoError(t, refusal("3.4.14"))

	create(strings.Repeat("/a", maxDepth+1), "")
	create("/zookeeper/quota/b", "")
	create("/zookeeper/quota/b/zookeeper_limits", "count=5,bytes=-1")
	for _, version := range []string{"", "3.4.14", "3.8.7", "3.8", "3.9.6", "3.9"} {
		require.ErrorContains(t, refusal(version), "nested more than 2000 levels", version)
		require.Less(t, len(refusal(version).Error()), 1000)
	}
	for _, version := range []string{"3.8.8", "3.9.7", "3.10", "3.10.0"} {
		require.NoError(t, refusal(version), version)
	}

	create("/zookeeper/quota/a", "")
	create("/zookeeper/quota/a/a", "")
	require.NoError(t, refusal("3.10"))
	create("/zookeeper/quota/a/a/zookeeper_limits", "count=9000,bytes=-1")
	require.ErrorContains(t, refusal("3.10"), "under a quota")
}
