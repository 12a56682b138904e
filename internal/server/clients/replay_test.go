package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/memory"
	"quoll/replica"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/replay"
)

func inReplayRig(t *testing.T, changes int, optIn bool, test func(r *rig)) {
	inLimitedRig(t, smallLimit, test, func(c *replica.Config) { c.WatchHistory, c.ReplaySetWatches = changes, optIn })
}

func (r *rig) zxid() int64 { return int64(r.replica.Tree().Applied()) }

// events reads up to the next reply. It returns the events before it, its header and its body.
func (c *client) events() (events []string, h wire.ReplyHeader, body []byte) {
	for {
		d := jute.NewDecoder(c.frame())
		h.Decode(&d)
		if h.Xid != wire.XidNotification {
			return events, h, d.Rest()
		}
		var e wire.WatcherEvent
		e.Decode(&d)
		events = append(events, fmt.Sprintf("%v %.20s", e.Type, e.Path))
	}
}

func (c *client) setWatches2(r wire.SetWatchesRequest) []byte {
	for _, list := range []*[]string{&r.Data, &r.Exist, &r.Child, &r.Persistent, &r.PersistentRecursive} {
		*list = append([]string{}, *list...)
	}
	return c.request(wire.OpSetWatches2, r.Append2)
}

func (c *client) resumeTree(zxid int64) []byte {
	return c.request(replay.Op, (&replay.Request{Zxid: zxid, Tag: replay.MinTag, Recursive: []string{"/"}}).Append)
}

// changeLongPath makes n changes, each with an event of 20 KB.
func (c *client) changeLongPath(n int) {
	path := "/" + strings.Repeat("x", 20_000)
	c.write(c.create(path, nil))
	c.frame() // it may exist
	for range n {
		c.call(c.set(path, ""))
	}
}

func TestLongReplayWaitsForItsClient(t *testing.T) {
	inReplayRig(t, 100_000, false, func(r *rig) {
		slow, writer := r.connect(), r.connect()
		since := r.zxid()
		writer.changeLongPath(200)
		slow.write(slow.resumeTree(since), slow.read(wire.OpExists, "/late"), slow.create("/own", nil))
		require.Less(r, r.m.mem.pool.Used(memory.Responses), int64(1<<20))
		writer.call(writer.create("/late", nil))

		events, _, body := slow.events()
		require.Len(r, events, 202)
		require.Equal(r, "NodeCreated /late", events[201])
		response, _ := replay.DecodeResponse(body)
		require.True(r, response.Resumed)
		slow.response()
		r.settle()
		events, _, _ = slow.events()
		require.Equal(r, []string{"NodeCreated /own"}, events)
		require.EqualValues(r, 1, r.m.metrics.Replays.Load())
	})
}

// The history is free memory to all others, and is gone by the next tick if they take it. A replay
// that has lost its place says so.
func TestHistoryYields(t *testing.T) {
	inReplayRig(t, 100_000, false, func(r *rig) {
		slow, writer := r.connect(), r.connect()
		since, pool := r.zxid(), r.m.mem.pool
		writer.changeLongPath(200)
		slow.write(slow.resumeTree(since))
		room := pool.Available(memory.Events)
		r.run(tick)
		require.InDelta(r, 200*32<<10, pool.Used(memory.History), 1<<17)
		require.Equal(r, room, pool.Available(memory.Events))

		pool.Add(memory.Transactions, smallLimit*7/10)
		r.run(tick)
		require.Zero(r, pool.Used(memory.History))
		events, _, body := slow.events()
		require.NotEmpty(r, events)
		require.Less(r, len(events), 200)
		response, supported := replay.DecodeResponse(body)
		require.True(r, supported)
		require.False(r, response.Resumed)
		require.EqualValues(r, 1, r.m.metrics.ReplaysTooOld.Load())

		pool.Add(memory.Transactions, -smallLimit*7/10)
		r.run(tick)
		since = r.zxid()
		writer.call(writer.create("/a", nil))
		slow.write(slow.resumeTree(since))
		events, _, _ = slow.events()
		require.Equal(r, []string{"NodeCreated /a"}, events)
	})
}

func TestReplayForUnmodifiedClients(t *testing.T) {
	for optIn, want := range map[bool][]string{
		false: {"NodeDataChanged /a", "NodeCreated /b", "NodeChildrenChanged /a"},
		// Each change once, although several watches match it, and then the other one-shot watch.
		true: {"NodeCreated /a/x", "NodeChildrenChanged /a", "NodeDataChanged /a", "NodeDataChanged /a", "NodeCreated /b"},
	} {
		inReplayRig(t, 16, optIn, func(r *rig) {
			c, writer := r.connect(), r.connect()
			writer.call(writer.create("/a", nil))
			since := r.zxid()
			for _, request := range [][]byte{writer.create("/a/x", nil), writer.set("/a", ""), writer.set("/a", ""), writer.create("/b", nil)} {
				writer.call(request)
			}
			a := []string{"/a"}
			c.write(c.setWatches2(wire.SetWatchesRequest{
				RelativeZxid: since, Data: a, Exist: []string{"/b"}, Child: a, Persistent: a, PersistentRecursive: a,
			}))
			events, h, body := c.events()
			require.Equal(r, want, events)
			require.Equal(r, r.zxid(), h.Zxid)
			require.Empty(r, body)
		})
	}
}

func TestUnmodifiedClientsCannotBeTold(t *testing.T) {
	inReplayRig(t, 16, true, func(r *rig) {
		c, writer := r.connect(), r.connect()
		lost, watch := &r.m.metrics.ReplaysLost, wire.SetWatchesRequest{RelativeZxid: r.zxid(), PersistentRecursive: []string{"/"}}
		private := wire.CreateRequest{Path: []byte("/p"), ACL: []wire.ACL{{Perms: wire.PermAll, Scheme: "digest", ID: "a:b"}}}
		writer.call(writer.request(wire.OpCreate, private.Append))
		c.call(c.setWatches2(watch))
		require.Zero(r, lost.Load())
		c.call(c.request(wire.OpAuth, (&wire.AuthRequest{Scheme: "digest", Auth: []byte("a:b")}).Append))
		require.EqualValues(r, 1, lost.Load(), "it has authenticated too late")

		c = r.connect()
		for range 24 {
			writer.call(writer.set("/", ""))
		}
		c.write(c.setWatches2(watch))
		c.events()
		require.EqualValues(r, 2, lost.Load())
		writer.call(writer.set("/", ""))
		c.write(c.request(wire.OpPing, nil))
		events, _, _ := c.events()
		require.Len(r, events, 1, "the watch is set all the same")
	})
}

// If the connection breaks between the parts of a request, the client must ask for the same zxid again.
func TestSplitRequestKeepsItsZxid(t *testing.T) {
	for _, replays := range []bool{false, true} {
		inReplayRig(t, 16, replays, func(r *rig) {
			c, writer := r.connect(), r.connect()
			since := r.zxid()
			part := wire.SetWatchesRequest{RelativeZxid: since, Exist: []string{"/" + strings.Repeat("x", 128<<10)}}
			writer.call(writer.set("/", ""))
			c.write(c.setWatches2(part))
			_, h, _ := c.events()
			require.Equal(r, since, h.Zxid)

			c.get("/")
			c.write(c.setWatches2(part))
			_, h, _ = c.events()
			require.Equal(r, r.zxid(), h.Zxid, "the zxids of a connection's replies never decrease")
		})
	}
}

// An idle Java client asks for the zxid of its last reply, which may be far older than what it has missed.
func TestUnmodifiedClientGetsWhatIsLeft(t *testing.T) {
	inReplayRig(t, 16, true, func(r *rig) {
		c, writer := r.connect(), r.connect()
		since := r.zxid()
		for range 24 {
			writer.call(writer.set("/", ""))
		}
		writer.call(writer.create("/a", nil))
		c.write(c.setWatches2(wire.SetWatchesRequest{RelativeZxid: since, Exist: []string{"/a"}, Persistent: []string{"/a"}}))
		events, _, _ := c.events()
		require.Equal(r, []string{"NodeCreated /a"}, events, "once, although a one-shot watch has missed it too")
		writer.call(writer.create("/b", nil))
		c.write(c.setWatches2(wire.SetWatchesRequest{RelativeZxid: since, Persistent: []string{"/b"}}))
		events, _, _ = c.events()
		require.Equal(r, []string{"NodeCreated /b"}, events)
		require.EqualValues(r, 2, r.m.metrics.ReplaysLost.Load())
		require.Zero(r, r.m.metrics.Replays.Load())
	})
}

// A replay from the oldest change is the first to be overtaken. It skips ahead, but does not chase the
// history for ever.
func TestOvertakenStandardReplay(t *testing.T) {
	for later, wanted := range map[int]bool{130: true, 400: false} {
		inReplayRig(t, 10_000, true, func(r *rig) {
			slow, writer := r.connect(), r.connect()
			since := r.zxid()
			writer.changeLongPath(200) // the history holds about 150 of them
			writer.call(writer.create("/missed", nil))
			slow.write(slow.setWatches2(wire.SetWatchesRequest{RelativeZxid: since, PersistentRecursive: []string{"/"}}))
			writer.changeLongPath(later)
			writer.call(writer.create("/later", nil))
			events, _, _ := slow.events()
			require.Equal(r, wanted, slices.Contains(events, "NodeCreated /missed"))
			require.Equal(r, wanted, slices.Contains(events, "NodeCreated /later"))
			require.EqualValues(r, 1, r.m.metrics.ReplaysLost.Load())
		})
	}
}

// resumeQuiet resumes a watch that has missed no event, and returns the response.
func (c *client) resumeQuiet(zxid int64, paged bool) replay.Response {
	request := replay.Request{Zxid: zxid, Tag: replay.MinTag, Limit: 128 << 10, Paged: paged, Persistent: []string{"/quiet"}}
	response, supported := replay.DecodeResponse(c.call(c.request(replay.Op, request.Append)).Rest())
	require.True(c.r, supported)
	return response
}

func TestRepeatedScansAreBounded(t *testing.T) {
	inReplayRig(t, 100_000, true, func(r *rig) {
		c, writer := r.connect(), r.connect()
		start := r.zxid()
		writer.changeLongPath(120)
		half := r.zxid()
		writer.changeLongPath(120) // 2.4 MB
		complete := replay.Response{History: uint64(r.replica.Changes().HistoryID()), Resumed: true}

		require.Equal(r, complete, c.resumeQuiet(start, false), "one pass may exceed the budget")
		require.False(r, c.resumeQuiet(half, false).Resumed)
		require.EqualValues(r, 1, r.m.metrics.ReplaysTooOld.Load())
		require.Equal(r, complete, c.resumeQuiet(r.zxid()-3, false), "it is short")

		pages := 1
		for page := c.resumeQuiet(half, true); page != complete; page = c.resumeQuiet(page.PageEnd, true) {
			require.True(r, page.Resumed)
			pages++
			require.Less(r, pages, 120)
		}
		require.Greater(r, pages, 10)

		writer.call(writer.create("/last", nil))
		c.write(c.setWatches2(wire.SetWatchesRequest{RelativeZxid: start, Persistent: []string{"/last"}}))
		events, _, _ := c.events()
		require.Equal(r, []string{"NodeCreated /last"}, events, "unmodified clients have no budget")

		c.ping()
		require.Equal(r, complete, c.resumeQuiet(half, false), "a ping renews the budget")
		require.Equal(r, complete, c.resumeQuiet(half, false), "it starts within the budget")
		require.False(r, c.resumeQuiet(half, false).Resumed)

		c.ping()
		require.Equal(r, complete, c.resumeQuiet(start, true), "a paged replay gets its pass too")
		c.ping()
		require.Equal(r, complete, c.resumeQuiet(half, true))
		require.Greater(r, c.resumeQuiet(half, true).PageEnd, half+60, "a later page ends with the budget")
	})
}
