package shell

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"quoll/log"
	"quoll/log/vfs"
	"quoll/zab"
)

// archive keeps the records of purged log segments, so that all commits are known at the end of a
// run.
type archive struct {
	mu       sync.Mutex
	segments map[uint64][]zab.Record // by sequence
}

// take reads a segment, whose tail may be torn.
func (a *archive) take(disk vfs.FS, name string) {
	var records []zab.Record
	s, _ := log.ReadSegmentFile(disk, name, func(r zab.Record) error {
		r.Data = bytes.Clone(r.Data)
		records = append(records, r)
		return nil
	})
	if s == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.segments == nil {
		a.segments = map[uint64][]zab.Record{}
	}
	a.segments[s.Sequence] = records
}

// branch returns the txns that a server's log has ever held and not truncated, as far as they are
// known to belong to its history. They follow base, the last snapshot that it received from a
// leader.
func (a *archive) branch() (base zab.Zxid, have []zab.Txn) {
	var staged []zab.Txn
	var snapshot zab.Zxid
	installs := false
	for _, sequence := range slices.Sorted(maps.Keys(a.segments)) {
		for _, r := range a.segments[sequence] {
			current := &have
			if installs {
				current = &staged
			}
			switch r.Kind {
			case zab.RecordTxn:
				*current = append(*current, zab.Txn{Zxid: r.Zxid, Data: r.Data})
			case zab.RecordTruncate:
				*current = slices.DeleteFunc(*current, func(t zab.Txn) bool { return t.Zxid > r.Zxid })
			case zab.RecordInstall:
				installs = true
				staged = nil
				snapshot = r.Zxid
			case zab.RecordAbandon:
				installs = false
			case zab.RecordCurrentEpoch:
				if installs { // earlier records may be a dead branch; other servers have the real ones
					installs = false
					have = staged
					base = snapshot
				}
			default:
			}
		}
	}
	return base, have
}

// committed merges the branches of all servers, which agree at the end of a run. whole reports that
// the sequence has no gap, also not at its start.
func (w *world) committed() (txns []zab.Txn, whole bool) {
	all := map[zab.Zxid]zab.Txn{}
	for _, m := range w.machines {
		names, err := log.Segments(m.disk, dataDir)
		if err != nil {
			w.fail("I-RECOVER", "server %d: %v", m.id, err)
		}
		for _, name := range names {
			m.kept.take(m.disk, name)
		}
		base, branch := m.kept.branch()
		whole = whole || base == 0
		for _, t := range branch {
			if old, ok := all[t.Zxid]; ok && !bytes.Equal(old.Data, t.Data) {
				w.fail("I-AGREE", "txn %v in the log of server %d differs from that in another server's log", t.Zxid, m.id)
			}
			all[t.Zxid] = t
		}
	}
	if !whole { // the zxids would not show it if the oldest of these snapshots ends an epoch
		return nil, false
	}
	txns = slices.SortedFunc(maps.Values(all), func(a, b zab.Txn) int { return cmp.Compare(a.Zxid, b.Zxid) })
	last := zab.Zxid(0)
	for _, t := range txns {
		if t.Zxid != last+1 && t.Zxid.Counter() != 1 {
			w.fail("I-CHAIN", "no log has the txns between %v and %v", last, t.Zxid)
			return nil, false
		}
		last = t.Zxid
	}
	return txns, true
}

// archived is a machine's disk. It archives purged log segments and applies the machine's fsync
// delay.
type archived struct {
	vfs.FS
	m *machine
}

func isLog(name string) bool { return strings.HasPrefix(path.Base(name), "log.") }

// Remove implements vfs.FS.
func (a *archived) Remove(name string) error {
	if isLog(name) {
		a.m.kept.take(a.FS, name)
	}
	return a.FS.Remove(name)
}

// Create implements vfs.FS.
func (a *archived) Create(name string) (vfs.File, error) { return a.file(a.FS.Create(name)) }

// OpenReadWrite implements vfs.FS.
func (a *archived) OpenReadWrite(name string) (vfs.File, error) {
	return a.file(a.FS.OpenReadWrite(name))
}

func (a *archived) file(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &slowFile{File: f, m: a.m}, nil
}

// slowFile delays the fsync of log records. Other files are not delayed: they are synced under a
// contended lock, and waiting for a lock stops the virtual clock.
type slowFile struct {
	vfs.File
	m       *machine
	mu      sync.Mutex
	records bool // nonzero data was written since the last fsync
}

// WriteAt implements vfs.File.
func (f *slowFile) WriteAt(b []byte, off int64) (int, error) {
	if off > 0 && bytes.Count(b, []byte{0}) < len(b) {
		f.mu.Lock()
		f.records = true
		f.mu.Unlock()
	}
	return f.File.WriteAt(b, off)
}

// Sync implements vfs.File.
func (f *slowFile) Sync() error {
	f.mu.Lock()
	records := f.records
	f.records = false
	f.mu.Unlock()
	if records {
		f.m.w.sleepUntil(f.m.stalls.Load())
		for f.m.hung.Load() {
			time.Sleep(50 * time.Millisecond) // the bubble's clock
		}
		usual := f.m.w.random().Int64N(1 + int64(f.m.w.plan.SyncUs))
		time.Sleep(time.Duration(usual+f.m.slow.Load()) * time.Microsecond)
	}
	return f.File.Sync()
}
