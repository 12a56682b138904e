package zkdata

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
	"quoll/transport/wire"
	"quoll/zab"
)

// show is a tree as text, a znode on a line.
func show(t *Tree) map[string]string {
	all := map[string]string{}
	newest := map[string]Zxid{} // of the children seen so far the last, by parent
	for z := range t.Znodes() {
		above, _ := split(z.Path)
		if z.Stat.Czxid > newest[string(above)] && newest[string(above)] != 0 {
			return map[string]string{"": "the children are not in order"}
		}
		newest[string(above)] = z.Stat.Czxid
		p := string(z.Path)
		if p == "/" {
			p = ""
		}
		z.Stat.Children = 0
		all[p] = fmt.Sprintf("%#v %x %+v", z.Data, z.ACL, z.Stat)
	}
	return all
}

func (m *model) show() map[string]string {
	all := map[string]string{}
	for p, z := range m.znodes {
		all[p] = fmt.Sprintf("%#v %x %+v", z.data, z.acl, z.Stat)
	}
	return all
}

func withoutPzxid(all map[string]string) map[string]string {
	pzxid := regexp.MustCompile(`Pzxid:\S+`)
	for path, text := range all {
		all[path] = pzxid.ReplaceAllString(text, "")
	}
	return all
}

func packed(r *rand.Rand, name string, plain []byte) (string, []byte) {
	switch r.IntN(3) {
	case 0:
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		w.Write(plain)
		w.Close()
		return name + ".gz", b.Bytes()
	case 1:
		b := append([]byte(snappyMagic), 0, 0, 0, 1, 0, 0, 0, 1)
		for ; len(plain) > 0; plain = plain[min(len(plain), 1000):] {
			block := snappy.Encode(nil, plain[:min(len(plain), 1000)])
			b = append(binary.BigEndian.AppendUint32(b, uint32(len(block))), block...)
		}
		return name + ".snappy", b
	}
	return name, plain
}

// Whatever happened while a snapshot was written, the tree after the replay is that of the last txn, and each digest in the
// log is right from the end of the snapshot on.
func TestReplayOfAnyHistory(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		seed := rapid.Uint64().Draw(rt, "seed")
		m := newModel(rand.New(rand.NewPCG(seed, 0)))
		dir, err := os.MkdirTemp("", "zkdata-")
		require.NoError(rt, err)
		defer os.RemoveAll(dir)
		save := func(name string, b []byte) {
			require.NoError(rt, os.WriteFile(filepath.Join(dir, name), b, 0o600))
		}
		snapshots := 1 + m.IntN(3)
		for range snapshots {
			for range m.IntN(300) {
				m.step()
			}
			begun, file := m.snapshot()
			name, b := packed(m.Rand, "snapshot."+begun.String()[2:], file)
			save(name, b)
			for range m.IntN(50) {
				m.step()
			}
			log := m.log
			if m.IntN(2) == 0 {
				log = append(log, make([]byte, m.IntN(5000))...)
			}
			save("log."+(begun + 1).String()[2:], log)
		}
		files, err := Find(dir, "")
		require.NoError(rt, err)
		tree, report, err := Load(context.Background(), files, LoadOptions{})
		require.NoError(rt, err)
		want, got := m.show(), show(tree)
		if m.old {
			// Before 3.6 nothing tells a parent, written before a session was closed, that it has lost a child.
			want, got = withoutPzxid(want), withoutPzxid(got)
		} else {
			require.Equal(rt, m.digest(), tree.Digest())
		}
		require.Equal(rt, want, got)
		require.Equal(rt, m.sessions, tree.Sessions())
		require.Equal(rt, m.zxid, tree.Last)
		require.Zero(rt, report.Mismatch)
		require.Zero(rt, report.Orphans)
		require.Equal(rt, len(m.znodes), tree.Count())
	})
}

// What real ZooKeepers left behind when they were killed, and what they showed when they had started again. The files
// come from TestImport in jepsen/compat.
func TestFilesOfRealZooKeepers(t *testing.T) {
	dirs, err := filepath.Glob("testdata/3.*")
	require.NoError(t, err)
	require.NotEmpty(t, dirs)
	for _, dir := range dirs {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			files, err := Find(dir, "")
			require.NoError(t, err)
			tree, report, err := Load(t.Context(), files, LoadOptions{})
			require.NoError(t, err)
			require.Zero(t, report.Mismatch)
			shown, err := os.ReadFile(filepath.Join(dir, "shown"))
			require.NoError(t, err)
			var got []string
			for z := range tree.Znodes() {
				got = append(got, asShown(z))
			}
			slices.Sort(got)
			want := strings.SplitAfter(strings.TrimSpace(string(shown)), "\n")
			slices.Sort(want)
			require.Equal(t, foreign(want), foreign(got))
		})
	}
}

// foreign leaves out the lines of znodes that 3.4 does not have, or has without a child.
func foreign(lines []string) string {
	lines = slices.DeleteFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, `"/zookeeper" `) || strings.HasPrefix(line, `"/zookeeper/config" `)
	})
	return strings.TrimSpace(strings.Join(lines, ""))
}

func asShown(z *znode) string {
	s := wire.Stat{
		Czxid: zab.Zxid(z.Stat.Czxid), Mzxid: zab.Zxid(z.Stat.Mzxid), Pzxid: zab.Zxid(z.Stat.Pzxid),
		Ctime: z.Stat.Ctime, Mtime: z.Stat.Mtime,
		Version: z.Stat.Version, Cversion: 2*z.Stat.Creates - int32(z.Stat.Children), Aversion: z.Stat.Aversion,
		DataLength: int32(len(z.Data)), NumChildren: int32(z.Stat.Children),
	}
	if Ephemeral(z.Stat.Owner) {
		s.EphemeralOwner = zab.SessionID(z.Stat.Owner)
	}
	return fmt.Sprintf("%q %#v %+v %v\n", z.Path, z.Data, s, DecodeACL(z.ACL))
}

// save writes a snapshot of a model and the log behind it, and returns what Load makes of them.
func (m *model) save(t *testing.T, then func()) (*Tree, *Report) {
	dir := t.TempDir()
	begun, file := m.snapshot()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "snapshot."+begun.String()[2:]), file, 0o600))
	then()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "log."+(begun + 1).String()[2:]), m.log, 0o600))
	files, err := Find(dir, "")
	require.NoError(t, err)
	tree, report, err := Load(t.Context(), files, LoadOptions{})
	require.NoError(t, err)
	require.Empty(t, report.Skipped)
	return tree, report
}

// modelOfToday returns one that writes as ZooKeeper does since 3.6.
func modelOfToday() *model {
	for seed := uint64(0); ; seed++ {
		if m := newModel(rand.New(rand.NewPCG(seed, 0))); !m.old {
			return m
		}
	}
}

// Ephemerals that no session owns are gone, as when a ZooKeeper starts; a time to live of 3.5.3 is one of today; and a znode
// whose list is lost is there for a super user.
func TestWhatAStartSettles(t *testing.T) {
	m := modelOfToday()
	for path, z := range map[string]*modelZnode{
		"/orphan": {Stat: Stat{Owner: 77}, acl: string(openACL)},
		"/ttl":    {Stat: Stat{Owner: OwnerContainer | 5000}, acl: string(openACL)},
		"/locked": {acl: "in no file"},
	} {
		m.znodes[path] = z
		m.znodes[""].children[path[1:]] = true
	}
	tree, report := m.save(t, func() {})
	require.Equal(t, 1, report.Orphans)
	require.Equal(t, 1, report.Adopted)
	require.Equal(t, []string{"/locked"}, report.Locked)
	for z := range tree.Znodes() {
		switch string(z.Path) {
		case "/orphan":
			t.Error("an orphan is left")
		case "/ttl":
			require.EqualValues(t, 5000, TTLMs(z.Stat.Owner))
		case "/locked":
			require.Equal(t, "super", DecodeACL(z.ACL)[0].Scheme)
		}
	}
}

// A tree that is not what ZooKeeper had is found out by its digest.
func TestDigestTellsWhatIsLost(t *testing.T) {
	m := modelOfToday()
	_, report := m.save(t, func() {
		m.znodes[""].Version++ // and no txn says so
		for range 20 {
			m.step()
		}
	})
	require.NotZero(t, report.Mismatch)
}

// beforeRead is a context that calls f whenever Load checks it, which Load does before each read.
type beforeRead struct {
	context.Context
	f func()
}

func (c beforeRead) Err() error {
	c.f()
	return nil
}

// A read that overlaps ZooKeeper's write of a txn may miss the txn's first bytes.
func TestLogThatIsBeingWritten(t *testing.T) {
	m := modelOfToday()
	for range 5 {
		m.step()
	}
	at := len(m.log)
	for len(m.log) == at {
		m.step()
	}
	name := filepath.Join(t.TempDir(), "log.1")
	overlapped := slices.Clone(m.log)
	clear(overlapped[at : at+8])
	files := &Files{Logs: []File{{Path: name, Zxid: 1}}}
	load := func(reads ...[]byte) (*Report, error) {
		require.NoError(t, os.WriteFile(name, nil, 0o600))
		_, report, err := Load(beforeRead{t.Context(), func() {
			if len(reads) > 0 {
				require.NoError(t, os.WriteFile(name, reads[0], 0o600))
				reads = reads[1:]
			}
		}}, files, LoadOptions{Gaps: true})
		return report, err
	}
	want, err := load(m.log)
	require.NoError(t, err)
	got, err := load(overlapped, m.log)
	require.NoError(t, err)
	require.Equal(t, want, got)
	_, err = load(overlapped)
	require.ErrorIs(t, err, errDamaged)
}
