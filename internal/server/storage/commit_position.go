package storage

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strconv"
	"sync"
	"time"

	"quoll/internal/flow"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/zab"
)

// The log has no commit records, so after a restart only a leader can say which of its transactions
// are committed. Read-only mode has no leader to ask. It relies on the file "committed", which names
// the last applied transaction by its zxid and a hash of its bytes. It also lets a restarted server
// notice a leader that has lost that transaction.
//
// The file is only a hint. It is overwritten in place and nothing removes it when the log is
// truncated, replaced or restored: it counts only while the log holds that exact transaction, whose
// bytes include its time and the random ID of the process that requested it.
const (
	// commitDelay batches updates and leaves the other half of a second for the write.
	commitDelay = 500 * time.Millisecond
	zxidDigits  = 16
)

// commitLine returns the contents of the file for txn. Its length is constant.
func commitLine(txn zab.Txn) []byte {
	line := fmt.Appendf(nil, "%0*x ", zxidDigits, uint64(txn.Zxid))
	h := sha256.New()
	h.Write(line)
	h.Write(txn.Data)
	return fmt.Appendf(line, "%x\n", h.Sum(nil))
}

// WriteCommitted durably records in dir that txn, and so everything before it, is committed.
func WriteCommitted(disk vfs.FS, dir string, txn zab.Txn) error {
	name := path.Join(dir, datafiles.Committed)
	file, err := disk.OpenReadWrite(name)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = disk.Create(name)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Size()
	if err == nil && size == 0 { // the name may not be durable yet
		err = disk.SyncDir(dir)
	}
	if err != nil {
		return err
	}
	if _, err := file.WriteAt(commitLine(txn), 0); err != nil {
		return err
	}
	return file.Sync()
}

// ReadCommitted returns the zxid of the transaction in tail that dir records as committed. It
// returns 0 if the record is missing or unreadable, or describes no transaction in tail.
func ReadCommitted(disk vfs.FS, dir string, tail []zab.Txn) zab.Zxid {
	return readCommitted(disk, dir, func(z zab.Zxid) (txn zab.Txn) {
		if i := slices.IndexFunc(tail, func(t zab.Txn) bool { return t.Zxid == z }); i >= 0 {
			txn = tail[i]
		}
		return txn
	})
}

// CommittedIn is ReadCommitted for transactions that are still on disk.
func CommittedIn(disk vfs.FS, dir string, l *log.Log) zab.Zxid {
	return readCommitted(disk, dir, func(z zab.Zxid) zab.Txn {
		txn, _ := l.ReadTxn(z) // one that cannot be read does not match
		return txn
	})
}

func readCommitted(disk vfs.FS, dir string, find func(zab.Zxid) zab.Txn) zab.Zxid {
	file, err := disk.Open(path.Join(dir, datafiles.Committed))
	if err != nil {
		return 0
	}
	defer file.Close()
	line := commitLine(zab.Txn{})
	if n, _ := file.ReadAt(line, 0); n < len(line) {
		return 0
	}
	z, err := strconv.ParseUint(string(line[:zxidDigits]), 16, 64)
	if err != nil || !bytes.Equal(line, commitLine(find(zab.Zxid(z)))) {
		return 0
	}
	return zab.Zxid(z)
}

// commitRecorder keeps the file up to date from its own goroutine.
type commitRecorder struct {
	disk    vfs.FS
	dir     string
	logger  *slog.Logger
	changed chan struct{}
	urgent  chan struct{} // cuts commitDelay short
	failing bool          // the last write failed, and that has been logged

	bytes, maxBytes int64 // applied since urgent was last signaled, and the most; used by the loop

	mu      sync.Mutex
	pending zab.Txn // applied but not yet recorded; zero if there is none
}

// note schedules txn to be recorded. It never waits for the disk.
func (c *commitRecorder) note(txn zab.Txn) {
	c.mu.Lock()
	c.pending = txn
	c.mu.Unlock()
	flow.Signal(c.changed)
}

// count makes the record urgent after maxBytes of transactions, unless that is 0. A restart has to
// hold those after the recorded one in memory.
func (c *commitRecorder) count(txns []zab.Txn) {
	if c.maxBytes == 0 {
		return
	}
	for i := range txns {
		c.bytes += int64(txns[i].Size())
	}
	if c.bytes >= c.maxBytes {
		c.bytes = 0
		flow.Signal(c.urgent)
	}
}

func (c *commitRecorder) run(ctx context.Context, end *logEnd) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.changed: // there is a position to record
		}
		select {
		case <-ctx.Done():
			return
		case <-c.urgent: // cut the delay short
		case <-time.After(commitDelay): // one write covers all commits since the signal
		}
		txn := c.next()
		if end.await(ctx, txn.Zxid) != nil {
			return
		}
		c.record(txn)
		if c.failing {
			flow.Signal(c.changed)
		}
	}
}

func (c *commitRecorder) next() zab.Txn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pending
}

// record writes the file for txn, which is durable. A failure is not fatal, since nothing that the
// server has acknowledged depends on the file.
func (c *commitRecorder) record(txn zab.Txn) {
	if txn.Zxid == 0 {
		return
	}
	err := WriteCommitted(c.disk, c.dir, txn)
	if err != nil && !c.failing {
		c.logger.Warn("failed to record the commit position; after a restart, read-only mode may serve older data", "err", err)
	}
	c.failing = err != nil
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil && c.pending.Zxid == txn.Zxid {
		c.pending = zab.Txn{}
	}
}
