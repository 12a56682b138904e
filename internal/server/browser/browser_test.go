package browser

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
	"quoll/replica"
	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// parent is a Browser of a tree in which /p has the given children, which pass for ephemeral. The
// permission checks are the replica's, and are tested in internal/dev/integration.
type parent struct {
	Browser
	views  tree.Views
	locked time.Duration
}

func newParent(t require.TestingT, names []string) *parent {
	content, acl := tree.New(tree.Options{}).Content(), wire.AppendACLs(nil, wire.OpenACL)
	content.Zxid = 1
	reserved := content.Znodes
	content.Znodes = func(yield func(*tree.Znode) bool) {
		reserved(yield)
		yield(&tree.Znode{Path: []byte("/p"), ACL: acl, Creates: int32(len(names))})
		for _, name := range names {
			yield(&tree.Znode{Path: []byte("/p/" + name), ACL: acl})
		}
	}
	var file bytes.Buffer
	require.NoError(t, content.Write(&file))
	tr, err := tree.Restore(tree.Options{}, &file)
	require.NoError(t, err)
	p := &parent{}
	p.Views = &p.views
	p.ReadTree = func(read func(*tree.Tree)) {
		began := time.Now()
		read(tr)
		p.locked += time.Since(began)
	}
	p.Inspect = func(_ []zab.AuthID, path []byte) (replica.Inspection, wire.Code) {
		n, exists := tr.Lookup(path)
		if !exists {
			return replica.Inspection{}, wire.NoNode
		}
		stat := tr.Stat(n)
		stat.EphemeralOwner = 1
		return replica.Inspection{Readable: true, Stat: stat}, wire.OK
	}
	return p
}

func (p *parent) page(prefix, after string) *znode {
	z, _ := p.read(nil, "/p", prefix, after)
	return z
}

// Following the pages yields each matching child once, in order.
func TestPages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, step := rapid.IntRange(0, 350).Draw(t, "children"), rapid.IntRange(1, 1008).Draw(t, "step")
		prefix := rapid.SampledFrom([]string{"", "1", "25", "x"}).Draw(t, "prefix")
		names, want, got := []string{}, []string{}, []string{}
		for i := range n {
			if names = append(names, fmt.Sprint(i*step%1009)); strings.HasPrefix(names[i], prefix) {
				want = append(want, names[i])
			}
		}
		slices.Sort(want)
		p := newParent(t, names)
		for z := p.page(prefix, ""); len(z.Children) > 0; z = p.page(prefix, got[len(got)-1]) {
			require.Equal(t, []int{len(got), len(want), min(pageSize, len(want)-len(got))}, []int{z.Offset, z.Matches, len(z.Children)})
			got = append(got, z.Children...)
		}
		require.Equal(t, want, got)
		require.Zero(t, p.views.Live())
	})
}

// Each case is a queue in order, with a star before each holder.
func TestQueue(t *testing.T) {
	const ours, curator = "_c_f2b6c1de-3f0a-8c57-9d11-5b0e7a9c4410-", "_c_f2b6c1de-3f0a-4c57-9d11-5b0e7a9c4410-"
	for queue, mixed := range map[string]bool{
		"*" + ours + "__READ__0000000001 " + ours + "lock-0000000002":                     false,
		"*" + ours + "__READ__0000000001 " + curator + "lock-0000000002":                  true,
		"*z-lock-0000000009 a-lock-0000000010":                                            false,
		"*b__READ__0000000001 *a__READ__0000000002 __WRIT__0000000003 __READ__0000000004": false,
		"*b__lock__0000000001 a__rlock__0000000002":                                       false,
		"*b-latch-0000000001 a-latch-0000000002":                                          false,
		"*b__lock__0000000001 a-lock-0000000002":                                          true,
	} {
		names := append(strings.Fields(strings.ReplaceAll(queue, "*", "")), "lock-1", "lock-00000x0001", "item-0000000000")
		slices.Sort(names)
		z := newParent(t, names).page("", "")
		var got []string
		for _, c := range z.Queue {
			got = append(got, map[bool]string{true: "*"}[c.Holds]+c.Name)
		}
		require.Equal(t, queue, strings.Join(got, " "))
		require.Equal(t, mixed, z.Mixed, queue)
	}
}

func TestContent(t *testing.T) {
	require.Equal(t, content{Text: "abc", Size: 7, Shown: 3}, newContent([]byte("abc😀"), 6, hex.Dump), "a character is not cut in two")
	require.Equal(t, content{Text: "abc😀", Size: 7, Shown: 7}, newContent([]byte("abc😀"), 7, hex.Dump))
	binary := newContent(bytes.Repeat([]byte{0x80}, 100), 20, hex.Dump)
	require.True(t, binary.Binary)
	require.Equal(t, binary.Shown, strings.Count(binary.Text, "80"))
	require.Equal(t, "0x00000007", newContent([]byte{0, 0, 0, 7}, 20, hexLine).Text, "valid UTF-8 can be binary")
	require.False(t, newContent([]byte("a\tb\r\n"), 20, hexLine).Binary)
}

func millionContenders(t require.TestingT) *parent {
	names := make([]string, 1_000_000)
	for i := range names {
		names[i] = fmt.Sprintf("lock-%010d", i)
	}
	return newParent(t, names)
}

func TestMillionChildren(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a large tree")
	}
	z := millionContenders(t).page("", "lock-0000999997")
	require.Equal(t, []string{"lock-0000999998", "lock-0000999999"}, z.Children)
	require.Equal(t, []int{999_998, 1_000_000, 1_000_000, pageSize}, []int{z.Offset, z.Matches, z.Contenders, len(z.Queue)})
	require.Equal(t, contender{Name: "lock-0000000000", Path: "/p/lock-0000000000", Kind: "exclusive", Holds: true, Owner: "0x1"}, z.Queue[0])
}

// BenchmarkMillionChildren measures one page in the worst order, and its total time under the lock.
func BenchmarkMillionChildren(b *testing.B) {
	p := millionContenders(b)
	for b.Loop() {
		p.page("", "")
	}
	b.ReportMetric(float64(p.locked.Microseconds())/float64(b.N), "locked-µs/op")
}
