package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/check"
	"quoll/jepsen/history"
)

// A sync on a lagging server is a violation only if a read after it lacks an acknowledged write.
func TestSyncByReads(t *testing.T) {
	ops := func(all ...history.Op) []history.Op { return all }
	for name, c := range map[string]struct {
		missed []history.Op
		read   history.Op
		want   string
	}{
		"another znode changed":   {ops(create("/b", "0")), get("/a"), ""},
		"only the data changed":   {ops(set("/a/x", "1", 0)), children("/a"), ""},
		"a child came and went":   {ops(create("/a/y", "0"), remove("/a/y")), children("/a"), ""},
		"a znode came and went":   {ops(create("/b", "0"), remove("/b")), exists("/b"), ""},
		"an old version":          {ops(set("/a", "1", 0)), get("/a"), `returned the older version 0 of "/a"`},
		"a part of a multi":       {ops(multi(set("/a", "1", 0))), exists("/a"), `returned the older version 0 of "/a"`},
		"a deleted znode":         {ops(remove("/a/x")), get("/a/x"), `returned the older version 0 of "/a/x"`},
		"a missing znode":         {ops(create("/b", "0")), exists("/b"), `did not find "/b"`},
		"a missing child":         {ops(create("/a/y", "0")), children("/a"), `did not list "/a/y"`},
		"a child that is deleted": {ops(remove("/a/x")), children("/a"), `still listed "/a/x"`},
	} {
		b := newBuild()
		writer, reader := b.open(1), b.open(2)
		b.do(writer, create("/a", "0"))
		b.do(writer, create("/a/x", "0"))
		lag := b.at()
		early := b.call(reader, sync("/"))
		for _, op := range c.missed {
			b.do(writer, op)
		}
		b.answer(early, lag)
		b.answer(b.call(reader, c.read), lag) // concurrent with that sync, the writes may be missing
		late := b.call(reader, sync("/"))
		b.answer(late, lag)
		b.answer(b.call(reader, c.read), lag)
		b.alone()
		h := b.done()
		require.Len(t, check.Sync(h), 1, "%s: the header alone", name)
		found := check.AllWithin(h, check.Limits{SyncByReads: true, Checks: []string{"C-SYNC"}})
		if c.want == "" {
			require.Empty(t, found, name)
			continue
		}
		require.Len(t, found, 1, name)
		require.Contains(t, found[0].Text, c.want, name)
		require.Equal(t, []int{early + 1, late, late + 1}, found[0].Ops, name)
	}
}
