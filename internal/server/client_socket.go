package server

import (
	"io"
	"net"
	"sync"
	"syscall"
	"time"
)

const (
	readBuffer   = 16 << 10         // first size of a read buffer
	keptBuffer   = 64 << 10         // larger buffers are given back when empty
	writeTimeout = 30 * time.Second // a client that reads nothing for this long is disconnected
	writePiece   = 128 << 10        // the client must read this much in writeTimeout
)

// socket is the connection of one client. It is made for tens of thousands of idle clients: one that waits has no
// buffer, and a write takes what the system accepts at once without waiting. One goroutine reads and one writes at a
// time.
type socket struct {
	net.Conn
	raw syscall.RawConn // nil if Conn is no socket of the operating system

	in       *[]byte // received and not handled yet; nil if there is nothing
	readErr  error
	out      []byte // the rest of what tryWriteRaw writes
	writeErr error
	tls      *tlsSocket // nil without TLS, or if Conn does it

	// The methods readable and writable: a method value allocates, so they are made once.
	onReadable, onWritable func(fd uintptr) bool
}

// fd returns the file descriptor, or -1 if there is none.
func (k *socket) fd() (n int) {
	n = -1
	if k.raw != nil {
		_ = k.raw.Control(func(fd uintptr) { n = int(fd) })
	}
	return n
}

// readBuffers are buffers for sockets that have received something.
var readBuffers = sync.Pool{New: func() any {
	b := make([]byte, 0, readBuffer)
	return &b
}}

// receive waits for the client and returns everything that was received and not handled. The bytes are valid until
// keep, which must be called before the next receive.
func (k *socket) receive() ([]byte, error) {
	if k.tls != nil {
		k.readErr = k.receiveTLS()
	} else if k.raw == nil {
		k.readErr = k.fill(k.Read)
	} else if err := k.raw.Read(k.onReadable); err != nil {
		return nil, err
	}
	if k.readErr != nil {
		return nil, k.readErr
	}
	return *k.in, nil
}

// fill calls read once, with the free part of the buffer.
func (k *socket) fill(read func([]byte) (int, error)) error {
	if k.in == nil {
		k.in = readBuffers.Get().(*[]byte)
	}
	b := *k.in
	if len(b) == cap(b) {
		b = append(make([]byte, 0, 2*cap(b)), b...) // it grows only when it is full, so a client cannot make it large by announcing much
	}
	n, err := read(b[len(b):cap(b)])
	if n <= 0 {
		k.keep(b)
		if err == nil {
			err = io.EOF
		}
		return err
	}
	*k.in = b[:len(b)+n]
	return nil // an error comes again
}

// keep stores the end of the received bytes that is not handled yet.
func (k *socket) keep(rest []byte) {
	b := (*k.in)[:cap(*k.in)]
	*k.in = b[:copy(b, rest)]
	if len(rest) > 0 {
		return
	}
	if cap(b) <= keptBuffer {
		readBuffers.Put(k.in)
	}
	k.in = nil
}

// tryWrite writes as much of b as the system accepts at once, and returns the rest.
func (k *socket) tryWrite(b []byte) (rest []byte, err error) {
	if k.tls != nil {
		return k.tryWriteTLS(b)
	}
	if k.raw == nil || len(b) == 0 {
		return b, nil
	}
	return k.tryWriteRaw(b)
}

// tryWriteRaw is tryWrite without TLS.
func (k *socket) tryWriteRaw(b []byte) (rest []byte, err error) {
	k.out, k.writeErr = b, nil
	if err = k.raw.Write(k.onWritable); err == nil {
		err = k.writeErr
	}
	rest, k.out = k.out, nil
	return rest, err
}

// progressListener is told when a slow client has read some more.
type progressListener interface{ noteProgress() }

// write writes all of b. It may take long, as long as the client goes on reading.
func (k *socket) write(b []byte, r progressListener) error {
	if k.tls != nil {
		return k.writeTLS(b, r)
	}
	b, err := k.tryWrite(b)
	if err != nil || len(b) == 0 {
		return err
	}
	for len(b) > 0 {
		n := min(len(b), writePiece)
		k.SetWriteDeadline(time.Now().Add(writeTimeout))
		if _, err := k.Write(b[:n]); err != nil {
			return err
		}
		b = b[n:]
		r.noteProgress()
	}
	return k.SetWriteDeadline(time.Time{}) // or every later tryWrite would fail
}
