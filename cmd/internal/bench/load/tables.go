package load

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"sync/atomic"

	"quoll/transport/client"
	"quoll/transport/jute"
	"quoll/transport/wire"
)

const (
	tablesRoot = "/clickhouse/tables"
	shards     = 16

	// The znodes below a table.
	blocksPath  = "/blocks"
	replicaPath = "/replicas/r1"
	partsPath   = replicaPath + "/parts"
	pointerPath = replicaPath + "/log_pointer"

	partition = "202601" // begins the name of every block and part

	// PartSize is the size of a part's znode, which holds checksums. The other values are smaller.
	PartSize = 64

	fillBatch = 500 // entries in one multi of Fill
	fillWidth = 4   // such multis in flight
)

// skeleton lists the znodes that a table has besides its blocks and parts, parents first.
var skeleton = []string{"", blocksPath, "/replicas", replicaPath, partsPath, pointerPath}

var partData = bytes.Repeat([]byte("q"), PartSize)

// Tables is a tree shaped like that of a ClickHouse cluster. Each table has a window of its latest
// inserts, with a block and a part for each. A run slides those windows, so the tree keeps its
// size. A Tables remembers their positions, and thus belongs to one ensemble and one run at a time.
type Tables struct {
	all     []*table
	window  uint64                // inserts that each table keeps
	failure atomic.Pointer[error] // of the first multi that failed
}

// table belongs to one worker, and has at most one multi in flight.
type table struct {
	path   string
	seed   uint64 // of its blocks' hashes
	oldest uint64 // the first insert in its window
}

// NewTables describes count tables with about that many znodes in all.
func NewTables(count, znodes int) *Tables {
	t := &Tables{window: uint64(max((znodes/count-len(skeleton))/2, 1))}
	for i := range count {
		path := fmt.Sprintf("%s/events_%d", shardPath(i%shards), i/shards)
		t.all = append(t.all, &table{path: path, seed: uint64(i) << 40})
	}
	return t
}

func shardPath(i int) string { return fmt.Sprintf("%s/%02d", tablesRoot, i+1) }

// Fill creates the tree. It takes the tables in turn, as the inserts of a cluster do, so that a
// table's znodes are not adjacent in a server's memory.
func (t *Tables) Fill(ctx context.Context, s *client.Client) error {
	paths := []string{"/clickhouse", tablesRoot}
	for i := range shards {
		paths = append(paths, shardPath(i))
	}
	for _, table := range t.all {
		for _, below := range skeleton {
			paths = append(paths, table.path+below)
		}
	}
	err := sendInMultis(ctx, s, len(paths), func(b []byte, i int) []byte {
		return appendOp(b, wire.OpCreate, []byte(paths[i]), nil)
	})
	if err != nil {
		return err
	}
	var e insertEncoder
	return sendInMultis(ctx, s, len(t.all)*int(t.window), func(b []byte, i int) []byte {
		return e.appendInsert(b, wire.OpCreate, t.all[i%len(t.all)], uint64(i/len(t.all)))
	})
}

// sendInMultis sends the operations of n entries in order, in large multis.
func sendInMultis(ctx context.Context, s *client.Client, n int, appendEntry func(b []byte, i int) []byte) error {
	send := func(batch int, done func(client.Reply)) {
		s.Do(wire.OpMulti, func(b []byte) []byte {
			for i := batch * fillBatch; i < min((batch+1)*fillBatch, n); i++ {
				b = appendEntry(b, i)
			}
			return wire.MultiEnd.Append(b)
		}, done)
	}
	check := func(_ int, r client.Reply) error { return multiFailure(r) }
	return client.Pipeline(ctx, (n+fillBatch-1)/fillBatch, fillWidth, send, check)
}

// share returns the tables of one of several connections.
func (t *Tables) share(conn, conns int) (own []*table) {
	for i := conn; i < len(t.all); i += conns {
		own = append(own, t.all[i])
	}
	return own
}

// finish takes the response to a table's multi, and returns its error.
func (t *Tables) finish(table *table, r client.Reply) error {
	if err := multiFailure(r); err != nil {
		t.failure.CompareAndSwap(nil, new(fmt.Errorf("a multi on %s failed: %w", table.path, err)))
		return err
	}
	table.oldest++
	return nil
}

// err returns the first failure of any run. After one, the position of a window may be unknown.
func (t *Tables) err() error {
	if failure := t.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}

// multiFailure returns why a multi failed, or nil. The header of its response does not tell.
func multiFailure(r client.Reply) error {
	if err := r.Failure(); err != nil {
		return err
	}
	d := jute.NewDecoder(r.Body)
	var result wire.MultiResult
	for result.Decode(&d) && result.Op == wire.OpError { // all results are errors, or none is
		if result.Code != wire.OK {
			return result.Code
		}
	}
	return d.Err()
}

// insertEncoder encodes the operations on a table, and reuses its buffers.
type insertEncoder struct{ path, value []byte }

// appendSlide appends the multi that moves a table's window on by one insert.
func (e *insertEncoder) appendSlide(b []byte, t *table, window uint64) []byte {
	newest := t.oldest + window
	b = e.appendInsert(b, wire.OpCreate, t, newest)
	b = e.appendInsert(b, wire.OpDelete, t, t.oldest)
	e.path = append(append(e.path[:0], t.path...), pointerPath...)
	e.value = strconv.AppendUint(e.value[:0], newest, 10)
	return wire.MultiEnd.Append(appendOp(b, wire.OpSetData, e.path, e.value))
}

// appendInsert appends the creation or deletion of the block and the part of a table's nth insert.
// A block is named after a hash of 128 bits, and holds the name of its part.
func (e *insertEncoder) appendInsert(b []byte, op wire.Op, t *table, n uint64) []byte {
	e.value = append(appendNumbers(append(e.value[:0], partition...), n, n), "_0"...)
	hash := scramble(t.seed + n + 1)
	e.path = append(append(e.path[:0], t.path...), blocksPath+"/"+partition...)
	e.path = appendNumbers(e.path, hash, scramble(hash))
	b = appendOp(b, op, e.path, e.value)
	e.path = append(append(append(e.path[:0], t.path...), partsPath+"/"...), e.value...)
	return appendOp(b, op, e.path, partData)
}

func appendNumbers(b []byte, first, second uint64) []byte {
	b = strconv.AppendUint(append(b, '_'), first, 10)
	return strconv.AppendUint(append(b, '_'), second, 10)
}

// scramble makes consecutive numbers look unrelated. Each step is reversible, so none collide.
func scramble(n uint64) uint64 {
	const odd = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	n *= odd
	return (n ^ n>>32) * odd
}

func appendOp(b []byte, op wire.Op, path, data []byte) []byte {
	o := wire.MultiOp{Op: op, Path: path, Data: data, ACL: wire.OpenACL, Version: wire.AnyVersion}
	return o.Append(b)
}
