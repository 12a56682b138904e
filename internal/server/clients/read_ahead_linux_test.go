package clients

import (
	"bytes"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quoll/internal/memory"
	"quoll/internal/platform"
	"quoll/transport/wire"
)

// flood is more than a connection may read ahead.
var flood = noise(7, connPipeBytes+1<<20)

// floodedSocket returns the server's side of a TCP connection whose client sends flood, and reads
// nothing.
func floodedSocket(t *testing.T) net.Conn {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	far, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	near, err := l.Accept()
	require.NoError(t, err)
	require.NoError(t, far.(*net.TCPConn).SetWriteBuffer(64<<10))

	sent := make(chan struct{})
	go func() {
		defer close(sent)
		_, _ = far.Write(flood)
	}()
	t.Cleanup(func() {
		far.Close()
		near.Close()
		<-sent
	})
	return near
}

func managerWithLimit(limit memory.Limit) *Manager {
	m := new(Manager)
	m.mem.init(&Limits{Memory: limit, MaxBuffer: 1 << 20}, func(func()) {})
	return m
}

// readPiece makes one attempt to read ahead, once the kernel has input.
func readPiece(c *conn) bool {
	for query(&c.sock, platform.Unread) == 0 {
		runtime.Gosched()
	}
	limit := c.aheadLimit()
	c.sock.ahead.mu.Lock()
	defer c.sock.ahead.mu.Unlock()
	return c.readPieceAhead(limit)
}

// readAllAhead reads ahead until a limit forbids it, and returns what the connection then holds.
func readAllAhead(c *conn) int64 {
	for more := true; more; {
		more = readPiece(c)
	}
	return c.inputHeld()
}

func TestInputThatWasReadAheadKeepsItsOrder(t *testing.T) {
	m := managerWithLimit(0)
	c := m.newConn(floodedSocket(t))
	var got []byte
	receive := func() {
		b, err := c.sock.receive()
		require.NoError(t, err)
		got = append(got, b...)
		c.sock.keep(nil)
	}
	for pieces := 0; len(got) < len(flood)-1<<20; pieces = (pieces + 1) % 5 {
		for range pieces {
			require.True(t, readPiece(c))
		}
		m.mem.pool.Add(memory.Requests, memory.BufferBytes) // the reader's buffers are now smaller than a piece
		receive()
		m.mem.pool.Add(memory.Requests, -memory.BufferBytes)
		receive()
		receive()
	}
	for len(got) < len(flood) {
		receive()
	}
	require.True(t, bytes.Equal(flood, got))
	require.Zero(t, m.mem.pool.Used(memory.Requests))
	require.Nil(t, c.sock.ahead.queue)
}

func TestReadAheadStopsAtTheConnectionsLimit(t *testing.T) {
	m := managerWithLimit(0)
	c := m.newConn(floodedSocket(t))
	require.InDelta(t, connPipeBytes-pieceOverhead/2, readAllAhead(c), pieceOverhead/2)
	require.Equal(t, c.inputHeld(), m.mem.pool.Used(memory.Requests))
	require.False(t, c.active.Load() || c.sock.fresh.Load(), "input is no sign of life")

	c.sock.discardInput()
	require.Zero(t, m.mem.pool.Used(memory.Requests))
	require.Zero(t, m.mem.ahead.Load())
	require.False(t, readPiece(c), "the last responses may get stuck too, but nothing would return the memory")
}

// The runtime would not wake a reader whose input has been taken from the kernel.
func TestNothingIsReadAheadWhileTheReaderWaits(t *testing.T) {
	k, far := crowdedSocket(t)
	c := managerWithLimit(0).newConn(k.Conn)
	require.False(t, query(&c.sock, c.sock.readable))
	_, err := far.Write([]byte("request"))
	require.NoError(t, err)
	require.False(t, readPiece(c))
}

// readAheadFully lets some clients take all that they may, and returns what each holds.
func readAheadFully(a *accountant, clients int) []int {
	held := make([]int, clients)
	for progress := true; progress; {
		progress = false
		for i := range held {
			if held[i]+readBuffer <= connPipeBytes && a.allowsReadAhead(held[i]) {
				held[i] += readBuffer
				a.ahead.Add(readBuffer)
				a.pool.Add(memory.Requests, readBuffer)
				progress = true
			}
		}
	}
	return held
}

// However many clients send without reading, and however full the server is, they do not throttle
// the others, apart from the weakness in the next test. And if memory is free, the last one that got
// some can complete its requests.
func TestReadAheadLeavesMemoryForOthers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limit := rapid.SampledFrom([]memory.Limit{0, smallLimit, 192 << 20, 256 << 20, 1 << 30, 8 << 30}).Draw(t, "limit")
		a := &managerWithLimit(limit).mem
		tree := rapid.Int64Range(0, int64(limit)/2).Draw(t, "tree")
		a.pool.Set(memory.Tree, tree)

		held := readAheadFully(a, rapid.IntRange(1, 1000).Draw(t, "clients"))
		if knownWeakness := limit == smallLimit && tree > int64(limit)/4 && tree < int64(limit)/3; !knownWeakness {
			require.False(t, a.pool.Tight(memory.Requests))
		}
		require.LessOrEqual(t, a.ahead.Load(), a.pool.Share(memory.Requests)/4+connPipeBytes)
		if tree <= int64(limit)/8 {
			require.Contains(t, held, connPipeBytes)
		}
	})
}

// With the smallest limit, one connection's pipeline is the whole share of requests. Beside a large
// tree, that leaves nothing to borrow at once. RELEASES.md lists this as a known weakness.
func TestReadAheadCanMakeASmallPoolTight(t *testing.T) {
	for tree, tight := range map[int64]bool{smallLimit / 4: false, smallLimit * 3 / 10: true, smallLimit / 3: false} {
		a := &managerWithLimit(smallLimit).mem
		a.pool.Set(memory.Tree, tree)
		readAheadFully(a, 1)
		require.Equal(t, tight, a.pool.Tight(memory.Requests), "tree of %d bytes", tree)
	}
}

func TestNothingIsReadAheadWhileMemoryIsTight(t *testing.T) {
	m := managerWithLimit(0)
	c := m.newConn(floodedSocket(t))
	m.mem.pool.Set(memory.Requests, memory.BufferBytes/8*3+1)
	require.False(t, readPiece(c))
	m.mem.pool.Set(memory.Requests, memory.BufferBytes/8*3)
	require.True(t, readPiece(c))
}

// readAheadFrom lets the connection of a client in a rig read ahead from a real socket.
func (c *client) readAheadFrom(nc net.Conn, read func(*conn)) {
	for _, conn := range c.r.m.table.all() {
		if conn.Session == c.session.SessionID {
			conn.sock.raw, conn.sock.ahead.off = platform.SocketOf(nc), false
			read(conn)
			conn.sock.raw = nil
		}
	}
}

func TestReadAheadSharesItsLimitWithQueuedRequests(t *testing.T) {
	nc := floodedSocket(t)
	inRig(t, func(r *rig) {
		c := r.connect()
		c.send(c.create("/a", nil)) // the loop does not run, so the following requests are queued
		c.send(c.read(wire.OpExists, "/"+strings.Repeat("a", 900_000)))
		c.readAheadFrom(nc, func(conn *conn) {
			require.Greater(r, conn.Waiting(), 900_000)
			readAllAhead(conn)
			require.InDelta(r, connPipeBytes, conn.Waiting()+int(conn.sock.ahead.charged.Load()), pieceOverhead)
		})
		r.requireReleased()
	})
}

func TestEvictionFindsInputThatWasReadAhead(t *testing.T) {
	nc := floodedSocket(t)
	inLimitedRig(t, smallLimit, func(r *rig) {
		stuck, writer := r.connectMany(2), r.connect()
		writer.call(writer.create("/a", noise(1, 900_000)))
		for _, c := range stuck {
			c.write(c.multiGet("/a", 5))
		}
		stuck[1].readAheadFrom(nc, func(conn *conn) { require.Greater(r, readAllAhead(conn), int64(2<<20)) })
		require.Contains(r, r.m.LargestHolder(), stuck[1].LocalAddr().String())

		r.fillBudget()
		go func() { _, _ = writer.Write(writer.set("/a", string(noise(2, 900_000)))) }()
		r.reclaimFor(sessionTimeout / 2)
		require.True(r, stuck[0].connected())
		require.False(r, stuck[1].connected())
		writer.response()
		r.requireReleased()
	})
}

// Reading ahead begins only when a write has been stuck for a while, and ends with it.
func TestReadAheadFollowsTheStall(t *testing.T) {
	nc := floodedSocket(t)
	_, err := io.ReadFull(nc, make([]byte, 1)) // the rest of the segment has arrived with it
	require.NoError(t, err)
	inRig(t, func(r *rig) {
		r.connect().readAheadFrom(nc, func(c *conn) {
			end := c.beginStall()
			time.Sleep(minStall - time.Millisecond)
			end()
			time.Sleep(2 * longestAheadPause)
			require.Zero(r, c.inputHeld())

			end = c.beginStall()
			time.Sleep(minStall + time.Millisecond)
			end()
			require.Positive(r, c.inputHeld())
		})
		r.requireReleased()
	})
}
