package tree

import (
	"bytes"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/tree/slab"
)

// Trees that cannot be, written with digests that are right: each is refused for what it is.
func TestRestoreRefusesImpossibleTrees(t *testing.T) {
	acl := func(tr *Tree) aclID { return tr.acls.intern(wire.AppendACLs(nil, wire.OpenACL)) }
	for what, spoil := range map[string]func(tr *Tree){
		"two children of a znode have the same name": func(tr *Tree) {
			for range 2 {
				id := tr.attach(rootID, []byte("twin"), nil, node{acl: acl(tr)}, extra{})
				tr.sum += tr.terms(pathHash([]byte("/twin")), tr.at(id))
				tr.count++
			}
		},
		"invalid name": func(tr *Tree) {
			id := tr.attach(rootID, []byte("a/b"), nil, node{acl: acl(tr)}, extra{})
			tr.sum += tr.terms(slab.Hash(seedRoot, []byte("a/b")), tr.at(id))
			tr.count++
		},
		"no session": func(tr *Tree) {
			id := tr.attach(rootID, []byte("e"), nil, node{acl: acl(tr)}, extra{owner: 7})
			tr.sum += tr.terms(pathHash([]byte("/e")), tr.at(id))
			tr.count++
		},
		"session ID": func(tr *Tree) {
			tr.sessions.add(session{id: ownerContainer})
			tr.sum += sessionTerm(&session{id: ownerContainer})
		},
		"not used by any znode": func(tr *Tree) {
			tr.acls.intern(wire.AppendACLs(nil, []wire.ACL{{Perms: 1, Scheme: "ip", ID: "::1"}}))
		},
		"digest":         func(tr *Tree) { tr.sum++ },
		"above":          nil, // see below
		"start with":     nil,
		"invalid length": nil,
		"unknown ACL":    nil,
		"counts":         nil,
	} {
		tr := New(Options{})
		if spoil != nil {
			spoil(tr)
		}
		var file bytes.Buffer
		v := tr.Freeze()
		require.NoError(t, v.Write(&file))
		b := file.Bytes()
		switch what {
		case "above": // the first child of the root claims to hang two levels up
			first := bytes.Index(b, []byte("\x09zookeeper"))
			b[first-1] = 2
		case "invalid length":
			b = bytes.Replace(b, []byte("\x09zookeeper"), []byte("\xff\xff\xff\xff\x7f"), 1)
		case "unknown ACL":
			b[bytes.Index(b, []byte("\x09zookeeper"))+len("\x09zookeeper")+statBytes] = 99
		case "start with":
			b[0]++
		case "counts":
			clear(b[len(snapshotMagic)+3*8 : len(snapshotMagic)+4*8])
		}
		_, err := Restore(Options{}, bytes.NewReader(b))
		require.ErrorIs(t, err, errCorrupt, what)
		require.ErrorContains(t, err, what)
	}
}

// A large tree is indexed on a goroutine of its own. The result is the same tree, and the same damage is refused.
func TestRestoreOnTwoGoroutines(t *testing.T) {
	beside := Options{Go: func(f func()) { go f() }}
	const n = 10*slab.IndexerBatch + 100
	grow := func(tr *Tree) {
		acl := tr.acls.intern(wire.AppendACLs(nil, wire.OpenACL))
		for i := range n {
			name := fmt.Appendf(nil, "n%06d", i)
			id := tr.attach(rootID, name, name, node{acl: acl}, extra{})
			tr.acls.refs[acl]++
			tr.sum += tr.terms(slab.Hash(seedRoot, name), tr.at(id))
			tr.count++
			tr.dataSize += int64(1 + 2*len(name))
		}
		tr.acls.release(acl)
	}
	for _, o := range []Options{{}, beside} {
		tr := New(Options{})
		grow(tr)
		require.NoError(t, tr.Verify())
		var file bytes.Buffer
		require.NoError(t, tr.Freeze().Write(&file))
		restored, err := Restore(o, bytes.NewReader(file.Bytes()))
		require.NoError(t, err)
		require.NoError(t, restored.Verify())
		require.Equal(t, tr.Digest(), restored.Digest())
		for i := range n {
			require.NotZero(t, restored.child(rootID, fmt.Appendf(nil, "n%06d", i)))
		}
		_, err = Restore(o, bytes.NewReader(file.Bytes()[:file.Len()/2]))
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
		twin := tr.attach(rootID, []byte("n000001"), nil, node{}, extra{})
		tr.at(twin).acl = tr.at(tr.child(rootID, []byte("n000002"))).acl
		tr.sum += tr.terms(slab.Hash(seedRoot, []byte("n000001")), tr.at(twin))
		tr.count++
		file.Reset()
		require.NoError(t, tr.Freeze().Write(&file))
		_, err = Restore(o, &file)
		require.ErrorContains(t, err, "two children of a znode have the same name")
	}
}
