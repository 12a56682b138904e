package clienttest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"quoll/transport/jute"
	"quoll/transport/wire"
	"quoll/zab"
)

// Request is a request on its way to the server. An interceptor may change it.
type Request struct {
	Op   wire.Op
	Body []byte
	// Drop breaks the connection instead of forwarding the request.
	Drop bool
	// OnReply, if set, runs when the reply arrives. If it returns false, the connection breaks
	// instead of forwarding the reply.
	OnReply func() bool
}

// Link is a proxy between one client and the servers.
type Link struct {
	Requests, Events atomic.Int64 // so far, not counting pings
	// CutEvery, unless it is 0, breaks the connection instead of forwarding every so many events.
	CutEvery atomic.Int64
	// Rate, unless it is 0, limits the bytes per second from the servers.
	Rate atomic.Int64

	dial      func(context.Context, string) (net.Conn, error)
	mu        sync.Mutex
	down      bool
	cut       func() // breaks the latest connection
	intercept func(*Request)
}

// Intercept passes every further request but pings to f, one at a time.
func (l *Link) Intercept(f func(*Request)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.intercept = f
}

// Once passes the next request with this opcode to f. The channel is closed when f has returned.
func (l *Link) Once(op wire.Op, f func(*Request)) <-chan struct{} {
	done := make(chan struct{})
	l.Intercept(func(r *Request) {
		if r.Op == op {
			l.Intercept(nil)
			f(r)
			close(done)
		}
	})
	return done
}

// Down breaks the connection and refuses new ones until Up.
func (l *Link) Down() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = true
	l.cut()
}

// Up accepts connections again.
func (l *Link) Up() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = false
}

func (l *Link) connect(ctx context.Context, addr string) (net.Conn, error) {
	server, err := l.dial(ctx, addr)
	if err != nil {
		return nil, err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		server.Close()
		return nil, syscall.ECONNREFUSED
	}

	theirs, client := net.Pipe()
	l.cut = func() {
		client.Close()
		server.Close()
	}

	var onReply sync.Map // by xid
	go forward(server, client, func(frame []byte) []byte { return l.request(frame, &onReply) })
	go forward(client, server, func(frame []byte) []byte {
		if rate := l.Rate.Load(); rate > 0 {
			time.Sleep(time.Duration(len(frame)) * time.Second / time.Duration(rate))
		}
		xid := zab.Xid(binary.BigEndian.Uint32(frame))
		if xid == wire.XidNotification {
			n, every := l.Events.Add(1), l.CutEvery.Load()
			if every > 0 && n%every == 0 {
				return nil
			}
		}
		if f, ok := onReply.LoadAndDelete(xid); ok && !f.(func() bool)() {
			return nil
		}
		return frame
	})
	return theirs, nil
}

func (l *Link) request(frame []byte, onReply *sync.Map) []byte {
	var h wire.RequestHeader
	d := jute.NewDecoder(frame)
	h.Decode(&d)
	if h.Op == wire.OpPing {
		return frame
	}
	l.Requests.Add(1)
	l.mu.Lock()
	intercept := l.intercept
	l.mu.Unlock()
	r := Request{Op: h.Op, Body: d.Rest()}
	if intercept != nil {
		intercept(&r)
	}
	if r.Drop {
		return nil
	}
	if r.OnReply != nil {
		onReply.Store(h.Xid, r.OnReply)
	}
	return append(h.Append(nil), r.Body...)
}

// forward copies frames, and filters those after the handshake. It closes both ends when either
// fails or filter returns nil.
func forward(to, from net.Conn, filter func([]byte) []byte) {
	defer to.Close()
	defer from.Close()
	for first := true; ; first = false {
		var size uint32
		if binary.Read(from, binary.BigEndian, &size) != nil {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(from, frame); err != nil {
			return
		}
		if !first {
			frame = filter(frame)
			if frame == nil {
				return
			}
		}
		if _, err := to.Write(jute.AppendBuffer(nil, frame)); err != nil {
			return
		}
	}
}
