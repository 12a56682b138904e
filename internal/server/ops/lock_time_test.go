package ops

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/internal/server/clients"
	"quoll/transport/admin"
	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/transport/wire/wiretest"
	"quoll/tree"
	"quoll/zab"
)

// grow gives the tree many sessions, ephemerals and quotas.
func (r *rig) grow(t *testing.T, n int) {
	var session zab.SessionID
	var result tree.Result
	pending := tree.NewPending(r.tree)
	write := func(op wire.Op, body func([]byte) []byte) {
		z, req := r.tree.Applied()+1, zab.Request{Session: session, Op: int32(op), Body: body(nil)}
		r.tree.Apply(zab.Txn{Zxid: z, Data: pending.Prepare(&req, z, 0, nil)}, &result)
		pending.Committed(z)
		if result.Code != wire.OK {
			t.Fatal(result.Code)
		}
	}
	for i := range n {
		session = 0
		write(wire.OpCreateSession, func(b []byte) []byte {
			return jute.AppendBuffer(jute.AppendInt(b, 1000), make([]byte, wire.PasswordSize))
		})
		session = result.Opened
		write(wire.OpCreate, wiretest.Create(fmt.Sprint("/", i), "", wire.Ephemeral))
		write(wire.OpCreate, wiretest.Create(fmt.Sprint("/zookeeper/quota/", i), "", wire.Persistent))
		write(wire.OpCreate, wiretest.Create(fmt.Sprint("/zookeeper/quota/", i, "/zookeeper_limits"), "count=1,bytes=-1", wire.Persistent))
	}
}

// No four-letter word and no admin command holds the tree lock for work that grows with the tree.
// Each is compared with one walk over the quotas, in the best of several runs, which does not depend
// on the machine's load.
func TestNoCommandWalksTheTreeUnderItsLock(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a large tree")
	}
	r := newRig(t, config.Config{FourLetterWords: []string{"*"}, DataDir: t.TempDir(), DataLogDir: t.TempDir()})
	r.elect(t)
	r.grow(t, 20*quotaStep)
	var held []time.Duration
	r.views = new(clients.Views)
	r.loop.Role = func() *Role { return &Role{Serving: true} }
	r.loop.Expiries = func() map[zab.SessionID]time.Time { return nil }
	r.loop.ReadTree = func(read func(*tree.Tree)) {
		began := time.Now()
		read(r.tree)
		held = append(held, time.Since(began))
	}
	longest := func(run func(), enough time.Duration) (longest time.Duration) {
		var best []time.Duration
		for range 9 {
			held, longest = nil, 0
			run()
			for i, d := range held {
				if i == len(best) {
					best = append(best, math.MaxInt64)
				}
				best[i] = min(best[i], d)
				longest = max(longest, best[i])
			}
			if longest < enough {
				break
			}
		}
		return longest
	}
	walk := func(t *tree.Tree) {
		_ = slices.SortedFunc(t.EachQuota, func(a, b tree.QuotaUsage) int { return strings.Compare(a.Path, b.Path) })
	}
	limit := longest(func() { r.loop.ReadTree(walk) }, 0) / 8

	words := 0
	for i := range 26 * 26 * 26 * 26 {
		if w, ok := admin.Known([4]byte{'a' + byte(i%26), 'a' + byte(i/26%26), 'a' + byte(i/676%26), 'a' + byte(i/17576)}); ok {
			require.Less(t, longest(func() { r.Word(clients.Caller{}, w, make([]byte, 8)) }, limit), limit, w)
			words++
		}
	}
	get := func(path string) string {
		out := httptest.NewRecorder()
		r.adminHandler().ServeHTTP(out, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, http.NoBody))
		return out.Body.String()
	}
	commands := regexp.MustCompile(`commands/\w+`).FindAllString(get("/commands"), -1)
	for _, path := range append(commands, "overview", "readyz") {
		require.Less(t, longest(func() { get("/" + path) }, limit), limit, path)
	}
	require.Greater(t, min(words, len(commands)), 15)
}
