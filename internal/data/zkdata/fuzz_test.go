package zkdata

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// seeds are the files of real ZooKeepers.
func seeds(f *testing.F, pattern string, add func(name string, b []byte)) {
	names, err := filepath.Glob(filepath.Join("testdata", "3.*", pattern))
	require.NoError(f, err)
	require.NotEmpty(f, names)
	for _, name := range names {
		b, err := os.ReadFile(name)
		require.NoError(f, err)
		add(name, b)
	}
}

// FuzzSnapshot: whatever is in a snapshot, it becomes a tree that can be walked, or is refused as damaged, and takes no more
// memory than its size accounts for.
func FuzzSnapshot(f *testing.F) {
	kinds := []string{"snapshot.1", "snapshot.1.gz", "snapshot.1.snappy"}
	seeds(f, "snapshot.*", func(name string, b []byte) {
		kind := map[string]uint8{".gz": 1, ".snappy": 2}[filepath.Ext(name)]
		f.Add(kind, b)
		plain, err := unpacked(name, bytes.NewReader(b))
		require.NoError(f, err)
		b, err = io.ReadAll(plain)
		require.NoError(f, err)
		f.Add(uint8(0), b)
	})
	m := newModel(rand.New(rand.NewPCG(1, 0)))
	for range 50 {
		m.step()
	}
	_, file := m.snapshot()
	f.Add(uint8(0), file)
	f.Fuzz(func(t *testing.T, kind uint8, b []byte) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		tree, err := ReadSnapshot(kinds[int(kind)%len(kinds)], bytes.NewReader(b))
		runtime.ReadMemStats(&after)
		if kind%3 == 0 { // the others may unpack to a thousand times their size
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8<<20+1000*len(b)))
		}
		if err != nil {
			require.True(t, errors.Is(err, errDamaged) || errors.Is(err, errVersion), err)
			return
		}
		use(t, tree)
	})
}

// use does with a tree what its owners do.
func use(t *testing.T, tree *Tree) {
	n := 0
	for range tree.Znodes() {
		n++
	}
	require.Equal(t, tree.Count(), n)
	tree.complete()
	tree.countQuotas()
	for id := range tree.Sessions() {
		tree.CloseSession(id)
	}
}

// FuzzLog: whatever is in a log, the txns in front of the damage are handed out.
func FuzzLog(f *testing.F) {
	seeds(f, "log.*", func(_ string, b []byte) { f.Add(b) })
	f.Fuzz(func(t *testing.T, b []byte) {
		tree := New()
		for l := NewLogReader(bytes.NewReader(b)); ; {
			txn, err := l.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				require.True(t, errors.Is(err, errDamaged) || errors.Is(err, errVersion), err)
				break
			}
			require.NoError(t, tree.Apply(txn))
		}
		use(t, tree)
	})
}

// FuzzTxn: an entry whose checksum is right is a txn that any tree can bear, or damaged.
func FuzzTxn(f *testing.F) {
	seeds(f, "log.*", func(_ string, b []byte) {
		l := NewLogReader(bytes.NewReader(b))
		for {
			from := l.Offset()
			if _, err := l.Next(); err != nil {
				break
			}
			f.Add(b[from+12:l.Offset()-1], b[from+12:l.Offset()-1])
		}
	})
	f.Fuzz(func(t *testing.T, first, second []byte) {
		m := newModel(rand.New(rand.NewPCG(1, 0)))
		for range 30 {
			m.step()
		}
		_, file := m.snapshot()
		tree, err := ReadSnapshot("snapshot.1", bytes.NewReader(file))
		require.NoError(t, err)
		for _, entry := range [][]byte{first, second} {
			var txn Txn
			if err := txn.decode(entry); err != nil {
				require.True(t, errors.Is(err, errDamaged) || errors.Is(err, errVersion), err)
				continue
			}
			require.NoError(t, tree.Apply(&txn))
		}
		use(t, tree)
	})
}
