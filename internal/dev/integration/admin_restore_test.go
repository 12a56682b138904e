package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/log"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/tree"
)

// restoredText is the answer to restore.
type restoredText struct {
	LastZxid                      string `json:"last_zxid"`
	Created, Overwritten, Deleted int
	Notes                         []string
	Error                         string
}

// restore sends a file to server i, as the super user.
func (e *ensemble) restore(i int, file io.Reader) (code int, answer restoredText) {
	e.t.Helper()
	question, err := http.NewRequestWithContext(e.ctx, http.MethodPost, "http://"+e.servers[i].AdminAddr()+"/commands/restore", file)
	require.NoError(e.t, err)
	question.Header.Set("Authorization", "digest "+superUser)
	question.Header.Set("Content-Type", "application/octet-stream")
	r, err := e.probe().Do(question)
	require.NoError(e.t, err)
	defer r.Body.Close()
	require.NoError(e.t, json.NewDecoder(r.Body).Decode(&answer))
	return r.StatusCode, answer
}

func (e *ensemble) mustRestore(i int, file string) restoredText {
	e.t.Helper()
	code, answer := e.restore(i, strings.NewReader(file))
	require.Equal(e.t, http.StatusOK, code, answer.Error)
	return answer
}

// snapshot returns a backup that server i has made.
func (e *ensemble) snapshot(i int) string {
	e.t.Helper()
	code, file := e.getAs(superUser, i, "/commands/snapshot")
	require.Equal(e.t, http.StatusOK, code, file)
	return file
}

// withRestore lets operators ask as often as they like.
func withRestore(cfg *quoll.Config) {
	withSuperUser(cfg)
	cfg.AdminSnapshotInterval = -1
}

// content returns what a restore brings back of a tree: a line for each znode that is no ephemeral, and not that of the ensemble.
func content(t *tree.Tree) (all []string) {
	root, _ := t.Lookup([]byte("/"))
	t.Preorder(root, func(id tree.NodeID, _ int) bool {
		path := string(t.AppendPath(id, nil))
		if stat := t.Stat(id); stat.EphemeralOwner == 0 && path != "/zookeeper/config" {
			all = append(all, fmt.Sprintf("%s %q %v %v %x", path, t.Data(id), t.Data(id) == nil, t.ACL(id), uint64(t.Owner(id))))
		}
		return true
	})
	slices.Sort(all)
	return all
}

// A restore through a follower gives all servers the tree of the file. Ephemerals of living sessions stay, and those of the file do
// not come back. Who restores the same file again writes nothing.
func TestAdminRestore(t *testing.T) {
	adjust, lines := auditLog(t)
	inEnsemble(t, 3, 0, func(cfg *quoll.Config) { adjust(cfg); withRestore(cfg) }, func(e *ensemble) {
		i := e.follower()
		c, other := e.dial(client.Options{}, i), e.dial(client.Options{}, e.leader())
		do := func(err error) { t.Helper(); require.NoError(t, err) }
		create := func(path, data string, mode wire.CreateMode) {
			t.Helper()
			_, err := c.Create(e.ctx, path, []byte(data), nil, mode)
			do(err)
		}
		locked := []wire.ACL{{Perms: wire.PermRead, Scheme: "digest", ID: tree.GenerateDigest("SHA1", "ann:secret")}}
		create("/app", "1", persistent)
		create("/app/gone", "2", persistent)
		create("/app/gone/below", "3", persistent)
		create("/app/q-", "", wire.PersistentSequential)
		create("/app/q-", "", wire.PersistentSequential)
		create("/app/old", "", wire.Ephemeral)
		create("/box", "", wire.Container)
		create("/box/a", "", persistent)
		_, _, err := c.CreateTTL(e.ctx, "/soon", []byte("x"), nil, wire.PersistentTTL, time.Hour)
		do(err)
		_, err = c.Create(e.ctx, "/locked", []byte("secret"), locked, persistent)
		do(err)
		create("/zookeeper/quota/app", "", persistent)
		create("/zookeeper/quota/app/zookeeper_limits", "count=100,bytes=-1", persistent)
		create("/zookeeper/quota/app/zookeeper_stats", "", persistent)
		file := e.snapshot(i)

		do(c.Delete(e.ctx, "/app/old", -1))
		_, err = c.DeleteAll(e.ctx, "/app/gone")
		do(err)
		_, err = c.SetData(e.ctx, "/app", []byte("changed"), -1)
		do(err)
		_, err = c.SetACL(e.ctx, "/box/a", locked, -1)
		do(err)
		_, err = c.SetData(e.ctx, "/zookeeper/quota/app/zookeeper_limits", []byte("count=1,bytes=-1"), -1)
		do(err)
		create("/new", "", persistent)
		create("/new/below", "", persistent)
		create("/zookeeper/quota/new", "", persistent)
		create("/zookeeper/quota/new/zookeeper_limits", "count=1,bytes=-1", persistent)
		create("/held", "", persistent)
		_, err = other.Create(e.ctx, "/held/lock", nil, nil, wire.Ephemeral)
		do(err)

		answer := e.mustRestore(i, file)
		require.Equal(t, 2, answer.Created)
		require.Equal(t, 3, answer.Overwritten)
		require.Equal(t, 4, answer.Deleted)
		require.Equal(t, []string{"1 ephemerals in the file were skipped: their sessions are gone"}, answer.Notes)
		e.converge()
		want := content(restored(t, file))
		have := content(restored(t, e.snapshot(e.leader())))
		held := slices.IndexFunc(have, func(line string) bool { return strings.HasPrefix(line, "/held ") })
		require.Equal(t, want, slices.Delete(have, held, held+1))
		_, err = other.SetData(e.ctx, "/held/lock", []byte("still there"), -1)
		do(err)
		path, err := c.Create(e.ctx, "/app/q-", nil, nil, wire.PersistentSequential)
		do(err)
		require.Greater(t, path, "/app/q-0000000003", "no number comes twice")
		do(c.Delete(e.ctx, path, -1))
		e.converge() // other is at another server

		_, before, err := other.Data(e.ctx, "/app")
		do(err)
		again := e.mustRestore(e.leader(), file)
		require.Zero(t, again.Created+again.Overwritten+again.Deleted)
		_, after, err := other.Data(e.ctx, "/app")
		do(err)
		require.Equal(t, before, after)
		require.InDelta(t, 1, e.numbers(i)["restore_time_count"], 0)
		require.NoError(t, c.Err())
		require.NoError(t, other.Err())
	})
	all := strings.Join(append(append(lines(0), lines(1)...), lines(2)...), "\n")
	require.Equal(t, 2, strings.Count(all, "\toperation=restore\tznode=/\tresult=success"), all)
	require.Contains(t, all, "super\tip=127.0.0.1\toperation=create\tznode=/app/gone\t")
}

// What cannot be restored changes nothing, and the answer says why.
func TestAdminRestoreRefuses(t *testing.T) {
	inEnsemble(t, 3, 0, withRestore, func(e *ensemble) {
		i := e.follower()
		c := e.dial(client.Options{}, i)
		_, err := c.Create(e.ctx, "/a", []byte("1"), nil, persistent)
		require.NoError(t, err)
		file := e.snapshot(i)
		_, err = c.Create(e.ctx, "/stays", nil, nil, persistent)
		require.NoError(t, err)
		wrong := []byte(file)
		wrong[len(wrong)/2] ^= 1
		failures := 0
		for name, f := range map[string]struct {
			body io.Reader
			code int
			want string
		}{
			"empty":          {strings.NewReader(""), http.StatusBadRequest, "it is empty"},
			"torn":           {strings.NewReader(file[:len(file)-5]), http.StatusBadRequest, "bad snapshot"},
			"wrong":          {strings.NewReader(string(wrong)), http.StatusBadRequest, "cannot be restored"},
			"longer":         {strings.NewReader(file + "x"), http.StatusBadRequest, "cannot be restored"},
			"something else": {strings.NewReader(`{"tree": []}` + strings.Repeat(" ", 100)), http.StatusBadRequest, "neither a backup"},
			"short":          {strings.NewReader("x"), http.StatusBadRequest, "neither a backup"},
			"of no size":     {struct{ io.Reader }{strings.NewReader(file)}, http.StatusLengthRequired, "--data-binary"},
		} {
			code, answer := e.restore(i, f.body)
			require.Equal(t, f.code, code, name)
			require.Contains(t, answer.Error, f.want, name)
			failures++
		}
		_, err = c.Exists(e.ctx, "/stays")
		require.NoError(t, err)
		require.InDelta(t, failures, e.numbers(i)["restore_error_count"], 0)
		e.isolate(i)
		e.await("the follower to be without a leader", func() bool {
			code, _ := e.restore(i, strings.NewReader(file))
			return code == http.StatusServiceUnavailable
		})
	})
}

// A snapshot of Apache ZooKeeper can be restored, also compressed.
func TestAdminRestoreFromZooKeeper(t *testing.T) {
	file, err := os.ReadFile("../../data/restore/testdata/snapshot.17.snappy") // of a ZooKeeper 3.9.5
	require.NoError(t, err)
	inEnsemble(t, 3, 0, withRestore, func(e *ensemble) {
		c := e.dial(client.Options{}, e.leader())
		_, err := c.Create(e.ctx, "/stranger", nil, nil, persistent)
		require.NoError(t, err)
		answer := e.mustRestore(e.follower(), string(file))
		require.Equal(t, restoredText{LastZxid: answer.LastZxid, Created: 7, Deleted: 1, Notes: []string{}}, answer)
		e.converge()
		for path, want := range map[string]string{"/app": "hello", "/app/a": "x", "/app/q-0000000001": "", "/box/in": "y", "/soon": "z"} {
			data, _, missing := c.Data(e.ctx, path)
			require.NoError(t, missing, path)
			require.Equal(t, want, string(data), path)
		}
		acl, _, err := c.ACL(e.ctx, "/app/acl")
		require.NoError(t, err)
		require.Len(t, acl, 2)
		require.Zero(t, e.mustRestore(0, string(file)).Overwritten)
	})
}

// A quota that the file exceeds does not keep anything from coming back, and comes back itself.
func TestAdminRestoreAboveQuota(t *testing.T) {
	adjust := func(cfg *quoll.Config) { withRestore(cfg); cfg.EnforceQuota = true }
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		c := e.dial(client.Options{}, 0)
		for _, path := range []string{"/a", "/a/1", "/a/2", "/a/3", "/zookeeper/quota/a"} {
			_, err := c.Create(e.ctx, path, []byte("data"), nil, persistent)
			require.NoError(t, err)
		}
		_, err := c.Create(e.ctx, "/zookeeper/quota/a/zookeeper_limits", []byte("count=2,bytes=-1=;byteHardLimit=5;countHardLimit=2"), nil, persistent)
		require.NoError(t, err)
		file := e.snapshot(0)
		_, err = c.DeleteAll(e.ctx, "/a")
		require.NoError(t, err)
		e.mustRestore(e.follower(), file)
		e.converge()
		require.Equal(t, content(restored(t, file)), content(restored(t, e.snapshot(0))))
		_, err = c.Create(e.ctx, "/a/4", nil, nil, persistent)
		require.ErrorIs(t, err, wire.QuotaExceeded)
	})
}

// One restore at a time, as often as the configuration allows, and only where there is room.
func TestAdminRestoreLimits(t *testing.T) {
	var free atomic.Uint64
	adjust := func(cfg *quoll.Config) {
		withSuperUser(cfg)
		cfg.FS = limitedDisk{cfg.FS, &free}
	}
	inEnsemble(t, 1, 0, adjust, func(e *ensemble) {
		free.Store(1 << 30)
		file := e.snapshot(0)
		expect := func(want int, text string) {
			t.Helper()
			code, answer := e.restore(0, strings.NewReader(file))
			require.Equal(t, want, code, answer.Error)
			require.Contains(t, answer.Error, text)
		}
		slow, hangUp := io.Pipe()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			question, err := http.NewRequestWithContext(e.ctx, http.MethodPost, "http://"+e.servers[0].AdminAddr()+"/commands/restore", slow)
			if !assert.NoError(t, err) {
				return
			}
			question.ContentLength = int64(len(file))
			question.Header.Set("Authorization", "digest "+superUser)
			_, err = e.probe().Do(question) //nolint:bodyclose // there is no answer
			assert.Error(t, err)
		}()
		_, err := hangUp.Write([]byte(file[:100]))
		require.NoError(t, err)
		synctest.Wait()
		expect(http.StatusConflict, "another restore")
		hangUp.CloseWithError(io.ErrUnexpectedEOF)
		<-ended
		synctest.Wait()
		free.Store(10)
		expect(http.StatusInsufficientStorage, "has 0 MB free")
		free.Store(1 << 30)
		limit := debug.SetMemoryLimit(1 << 20)
		expect(http.StatusInsufficientStorage, "GOMEMLIMIT")
		debug.SetMemoryLimit(limit)
		expect(http.StatusOK, "")
		expect(http.StatusTooManyRequests, "admin.rateLimiterIntervalInMS")
		require.InDelta(t, 1, e.numbers(0)["restore_rate_limited_count"], 0)
		require.InDelta(t, 3, e.numbers(0)["restore_error_count"], 0, "what failed may be tried again at once")
	})
	off := func(cfg *quoll.Config) {
		withSuperUser(cfg)
		cfg.NoAdminRestore = true
	}
	inEnsemble(t, 1, 0, off, func(e *ensemble) {
		code, answer := e.restore(0, strings.NewReader("x"))
		require.Equal(t, http.StatusServiceUnavailable, code)
		require.Contains(t, answer.Error, "admin.restore.enabled")
	})
}

// limitedDisk says how much room there is.
type limitedDisk struct {
	vfs.FS
	free *atomic.Uint64
}

func (d limitedDisk) Free(string) (uint64, error) { return d.free.Load(), nil }

// manyZnodes returns a backup with so many znodes below /big.
func manyZnodes(t *testing.T, n int) string {
	open := wire.AppendACLs(nil, wire.OpenACL)
	const above = 1000 // children of each parent
	c := tree.Content{Zxid: 1, Znodes: func(yield func(*tree.Znode) bool) {
		for _, path := range []string{"/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config", "/big"} {
			if !yield(&tree.Znode{Path: []byte(path), Data: []byte{}, ACL: open}) {
				return
			}
		}
		for i := range n {
			if i%above == 0 && !yield(&tree.Znode{Path: fmt.Appendf(nil, "/big/%d", i/above), Data: []byte{}, ACL: open}) {
				return
			}
			if !yield(&tree.Znode{Path: fmt.Appendf(nil, "/big/%d/%d", i/above, i), Data: fmt.Appendf(nil, "data of %d", i), ACL: open}) {
				return
			}
		}
	}}
	disk := vfs.NewMem()
	size, err := log.WriteSnapshotFile(disk, "/backup", c.Zxid, c.Write)
	require.NoError(t, err)
	file, err := disk.Open("/backup")
	require.NoError(t, err)
	b := make([]byte, size)
	_, err = file.ReadAt(b, 0)
	require.NoError(t, err)
	return string(b)
}

// A large tree comes back while others write, and all clients stay connected. Beside the trees and the disks, which are in memory
// here, it takes little.
func TestAdminRestoreLargeTree(t *testing.T) {
	if testing.Short() {
		t.Skip("moves a lot of data")
	}
	file := manyZnodes(t, 100_000)
	inEnsemble(t, 3, 0, withRestore, func(e *ensemble) {
		i := e.follower()
		writer, watcher := e.dial(client.Options{}, e.leader()), e.dial(client.Options{}, i)
		_, err := writer.Create(e.ctx, "/mine", nil, nil, wire.Ephemeral)
		require.NoError(t, err)
		e.converge() // both see it
		var answer restoredText
		done := make(chan struct{})
		go func() {
			defer close(done)
			_, answer = e.restore(i, strings.NewReader(file))
		}()
		writes, most := 0, uint64(0)
		for going := true; going; writes++ {
			select {
			case <-done:
				going = false
			default:
				_, err = writer.SetData(e.ctx, "/mine", nil, -1)
				require.NoError(t, err)
				_, _, err = watcher.Data(e.ctx, "/mine")
				require.NoError(t, err)
				heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
				metrics.Read(heap)
				most = max(most, heap[0].Value.Uint64())
			}
		}
		require.Equal(t, 100_101, answer.Created, answer.Error)
		t.Log("writes of others:", writes, "heap:", most>>20, "MB")
		require.Greater(t, writes, 10)
		require.Less(t, most, uint64(400<<20))
		e.converge()
		require.Zero(t, e.mustRestore(i, file).Created)
		count, err := watcher.AllChildrenNumber(e.ctx, "/big")
		require.NoError(t, err)
		require.Equal(t, 100_100, count)
	})
}

// Whoever dies in the middle of a restore, the leader or the server that was asked, all servers agree, and the tree is good. With
// another leader the restore goes on. Where the server that was asked is gone, another one completes it.
func TestAdminRestoreInterrupted(t *testing.T) {
	if testing.Short() {
		t.Skip("moves a lot of data")
	}
	const znodes = 20_000
	file := manyZnodes(t, znodes)
	adjust := func(cfg *quoll.Config) { // the restore takes time, so it cannot end while the test has something to do
		withRestore(cfg)
		cfg.Network = trickle{cfg.Network, 4 << 10}
	}
	for _, victim := range []string{"leader", "asked"} {
		inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
			e.settle()
			asked, leader := e.follower(), e.leader()
			other := 3 - asked - leader
			c := e.dial(client.Options{}, other)
			var code int
			done := make(chan struct{})
			go func() {
				defer close(done)
				question, err := http.NewRequestWithContext(e.ctx, http.MethodPost, "http://"+e.servers[asked].AdminAddr()+"/commands/restore", strings.NewReader(file))
				if !assert.NoError(t, err) {
					return
				}
				question.Header.Set("Authorization", "digest "+superUser)
				if answer, err := e.probe().Do(question); err == nil {
					code = answer.StatusCode
					answer.Body.Close()
				}
			}()
			for missing := error(wire.NoNode); errors.Is(missing, wire.NoNode); {
				time.Sleep(100 * time.Microsecond)
				_, missing = c.Exists(e.ctx, "/big/2")
				require.NoError(t, e.ctx.Err())
			}
			dead := map[string]int{"leader": leader, "asked": asked}[victim]
			e.kill(dead)
			<-done
			require.Equal(t, victim == "leader", code == http.StatusOK, code) // the asked server may still say that it ends
			e.start(dead)
			e.awaitServing()
			e.converge()
			answer := e.mustRestore(other, file)
			t.Log(victim, answer)
			require.Equal(t, victim == "leader", answer.Created == 0, answer)
			e.converge()
			require.True(t, slices.Equal(content(restored(t, file)), content(restored(t, e.snapshot(asked)))))
		})
	}
}

// A restore leaves no session behind.
func TestAdminRestoreClosesItsSession(t *testing.T) {
	inEnsemble(t, 1, 0, withRestore, func(e *ensemble) {
		e.session(0).requireOK(1, wire.OpCloseSession, nil)
		e.mustRestore(0, e.snapshot(0))
		require.Zero(t, e.status(0).Sessions)
	})
}
