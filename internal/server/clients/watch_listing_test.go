package clients

import (
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/internal/memory"
	"quoll/session"
	"quoll/transport/admin"
)

// watchWords answers wchc and wchp from a Manager.
type watchWords struct {
	Commands
	*Manager
}

func (watchWords) Status() admin.Status      { return admin.Status{Serving: true} }
func (watchWords) Sessions() []admin.Session { return nil }

func (s watchWords) StreamWord(w io.Writer, _ Caller, word admin.Word) error {
	return admin.NewWords(s, admin.Version{}, []string{"*"}).Stream(w, admin.Unrestricted{}, word, nil)
}

// startListing sends a word and reads nothing.
func (r *rig) startListing(word admin.Word) *client {
	r.m.commands = watchWords{Manager: r.m}
	c := r.dial()
	c.write([]byte(word))
	return c
}

func (c *client) listing() string {
	out, err := io.ReadAll(c)
	require.NoError(c.r, err)
	return string(out)
}

func (c *client) connID() session.ConnID { return c.r.m.table.bySession(c.session.SessionID).ID }

func TestListingBySessionDoesNotDependOnItsPasses(t *testing.T) {
	inRig(t, func(r *rig) {
		random, clients := rand.New(rand.NewPCG(1, 2)), r.connectMany(40)
		modes := []session.Mode{session.Data, session.Child, session.Persistent, session.PersistentRecursive}
		for range 2000 {
			c, path := clients[random.IntN(1+random.IntN(len(clients)))], fmt.Sprint("/", random.IntN(200))
			r.m.watches.Add(c.connID(), path, modes[random.IntN(len(modes))])
			if random.IntN(4) == 0 {
				r.m.watches.Remove(c.connID(), path, session.WatcherAny)
			}
		}
		var byPath []admin.Watch
		paths := map[uint64][]string{}
		for path, c := range r.m.watches.table.ByPath() {
			id := uint64(r.m.table.byID(c).Session)
			byPath = append(byPath, admin.Watch{Path: path, Session: id})
			paths[id] = append(paths[id], path)
		}
		require.Equal(r, byPath, r.m.Watches())
		for _, perPass := range []int{0, 1, 30, 300, passWatches} {
			var ids []uint64
			r.m.watchesBySession(perPass, func(id uint64, listed iter.Seq[string]) bool {
				require.Equal(r, paths[id], slices.Collect(listed), "%d per pass", perPass)
				ids = append(ids, id)
				return true
			})
			require.Equal(r, slices.Sorted(slices.Values(r.m.Watchers())), ids)
		}
	})
}

func TestListingOmitsAPathThatTookOverASlot(t *testing.T) {
	inRig(t, func(r *rig) {
		a, b := r.connect(), r.connect()
		if a.session.SessionID > b.session.SessionID { // a must be listed first
			a, b = b, a
		}
		a.watch("/a")
		b.watch("/b")
		var all []string
		for _, paths := range r.m.WatchesBySession {
			all = slices.AppendSeq(all, paths)
			r.m.watches.Remove(b.connID(), "/b", session.WatcherAny)
			a.watch("/c")
		}
		require.Equal(r, []string{"/a"}, all)
	})
}

func TestStalledListingGivesWayToAnother(t *testing.T) {
	for _, word := range []admin.Word{admin.Wchc, admin.Wchp} {
		inRig(t, func(r *rig) {
			c := r.connect()
			for i := range 2000 {
				r.m.watches.Add(c.connID(), fmt.Sprintf("/%01000d", i), session.Data)
			}
			want := r.startListing(word).listing()
			require.Equal(r, 2000, strings.Count(want, "\t"))

			stalled := r.startListing(word)
			require.Less(r, r.m.mem.pool.Used(memory.Responses), int64(len(want)/10))
			r.reclaimFor(listingTimeout + time.Second)
			require.True(r, stalled.connected(), "nothing waits for it")
			require.Equal(r, 2000, r.m.watches.total(), "the table is not locked")

			next := r.startListing(word)
			r.reclaimFor(listingTimeout)
			require.True(r, stalled.connected())
			r.reclaimFor(reclaimPeriod)
			require.False(r, stalled.connected())
			require.Equal(r, want, next.listing())
			require.Zero(r, r.m.watches.listing)
		})
	}
}

func TestStalledListingDoesNotKeepMemoryFromTheTree(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		leaker := r.connectMany(1)[0]
		leaker.leak()
		stalled := r.startListing(admin.Wchp)
		r.reclaimFor(time.Second)
		require.True(r, stalled.connected(), "the pool is full, but there is nothing to compact")
		r.m.mem.pool.Set(memory.Tree, smallLimit/10)
		r.reclaimFor(time.Second)
		require.False(r, leaker.connected())
	})
}

func TestStalledListingGivesWayToCompaction(t *testing.T) {
	inLimitedRig(t, smallLimit, func(r *rig) {
		c := r.connect()
		for i := range 10_000 {
			r.m.watches.Add(c.connID(), fmt.Sprintf("/%01000d", i), session.Data)
		}
		stalled := r.startListing(admin.Wchc)
		for i := range 5000 {
			r.m.watches.Remove(c.connID(), fmt.Sprintf("/%01000d", 2*i), session.WatcherAny)
		}
		r.reclaimFor(time.Second)
		require.True(r, r.m.watches.table.Fragmented())
		require.True(r, stalled.connected(), "memory is free")

		r.m.mem.pool.Add(memory.Connections, r.m.mem.pool.AvailableForClients(memory.Growth))
		r.reclaimFor(time.Second)
		require.False(r, stalled.connected())
		require.False(r, r.m.watches.table.Fragmented())
		require.True(r, c.connected())
	})
}
