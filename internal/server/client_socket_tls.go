package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

const (
	tlsPiece   = 64 << 10    // how much is encrypted at once
	drainTime  = time.Second // in which a refused client may read the reason
	drainBytes = 64 << 10    // how much a refused client may still send
)

// tlsSocket is TLS on a socket. An idle client still has no buffer but those of crypto/tls, and tryWrite still does
// not wait. For that, crypto/tls does not use the socket after the handshake: it gets the received bytes from
// tlsTransport, and its output is collected there.
type tlsSocket struct {
	*tls.Conn
	transport tlsTransport
	encrypted int // how many of the next bytes to write are already encrypted and in transport.out
}

// tlsTransport is the connection that crypto/tls uses.
type tlsTransport struct {
	net.Conn
	established bool    // the handshake is done; from now on Read and Write do not wait
	in          []byte  // received, for crypto/tls to read
	from        *[]byte // the buffer of in, if it is one of readBuffers

	mu  sync.Mutex // guards out: the reader may also write, because TLS answers some messages
	out *[]byte    // encrypted output, in one of readBuffers; nil if there is none
}

// errNoData tells crypto/tls that it may read again later.
var errNoData net.Error = noDataError{}

type noDataError struct{}

func (noDataError) Error() string   { return "nothing has come" }
func (noDataError) Timeout() bool   { return true }
func (noDataError) Temporary() bool { return true }

func (c *tlsTransport) Read(b []byte) (int, error) {
	if len(c.in) == 0 && c.established {
		return 0, errNoData
	}
	if len(c.in) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.in)
	if c.in = c.in[n:]; len(c.in) == 0 {
		releaseBuffer(c.from)
		c.in, c.from = nil, nil
	}
	return n, nil
}

func (c *tlsTransport) Write(b []byte) (int, error) {
	if !c.established {
		return c.Conn.Write(b)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.out == nil {
		c.out = readBuffers.Get().(*[]byte)
	}
	*c.out = append(*c.out, b...)
	return len(b), nil
}

// takeOutput returns the encrypted output, or nil.
func (c *tlsTransport) takeOutput() *[]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.out
	c.out = nil
	return out
}

// returnOutput puts the part of out that was not written in front of newer output.
func (c *tlsTransport) returnOutput(out *[]byte, rest []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*out = (*out)[:copy(*out, rest)]
	if c.out != nil {
		*out = append(*out, *c.out...)
		releaseBuffer(c.out)
	}
	c.out = out
}

// releaseBuffer gives a buffer back to readBuffers, unless it has grown.
func releaseBuffer(b *[]byte) {
	if b != nil && cap(*b) <= keptBuffer {
		*b = (*b)[:0]
		readBuffers.Put(b)
	}
}

// startTLS makes the TLS handshake as a server. first is what the client has already sent. It waits until the read
// deadline.
func (k *socket) startTLS(config *tls.Config, first []byte) error {
	s := &tlsSocket{transport: tlsTransport{Conn: k.Conn, in: first}}
	s.Conn = tls.Server(&s.transport, config)
	if err := s.Handshake(); err != nil {
		k.drain()
		return err
	}
	if k.raw == nil { // no socket of the operating system: crypto/tls may wait
		k.Conn = s.Conn
		return nil
	}
	s.transport.established = true
	k.tls = s
	return nil
}

// drain waits until a refused client has read the reason. Closing a socket with unread input would destroy it.
func (k *socket) drain() {
	k.SetReadDeadline(time.Now().Add(drainTime))
	if c, ok := k.Conn.(interface{ CloseWrite() error }); ok && c.CloseWrite() == nil {
		_, _ = io.CopyN(io.Discard, k.Conn, drainBytes)
	}
}

// receiveTLS waits for the client, as receive does, and decrypts what came.
func (k *socket) receiveTLS() error {
	s := k.tls
	for {
		err := k.fill(s.Read)
		for err == nil && len(*k.in) < readBuffer { // most clients send each request in its own TLS record
			if k.fill(s.Read) != nil {
				return nil // the next call returns the error
			}
		}
		if !errors.Is(err, errNoData) {
			return err
		}
		kept := k.in // the beginning of a request
		k.in = nil
		err = k.raw.Read(k.onReadable)
		received := k.in
		k.in = kept
		if err != nil {
			return err
		}
		if k.readErr != nil {
			return k.readErr
		}
		s.transport.in, s.transport.from = *received, received
	}
}

// tryWriteTLS is tryWrite with TLS. A part of the returned rest may be encrypted already, so the rest must be written
// next.
func (k *socket) tryWriteTLS(b []byte) (rest []byte, err error) {
	s := k.tls
	for {
		if out := s.transport.takeOutput(); out != nil {
			var left []byte
			if left, err = k.tryWriteRaw(*out); err != nil {
				return b, err
			}
			if len(left) > 0 {
				s.transport.returnOutput(out, left)
				return b, nil
			}
			releaseBuffer(out)
		}
		b, s.encrypted = b[s.encrypted:], 0
		if len(b) == 0 {
			return nil, nil
		}
		n := min(len(b), tlsPiece)
		if _, err = s.Write(b[:n]); err != nil {
			return b, err
		}
		s.encrypted = n
	}
}

// writeTLS is write with TLS.
func (k *socket) writeTLS(b []byte, r progressListener) error {
	for {
		var err error
		if b, err = k.tryWriteTLS(b); err != nil || len(b) == 0 {
			return err
		}
		out := k.tls.transport.takeOutput()
		for rest := *out; len(rest) > 0; {
			n := min(len(rest), writePiece)
			k.SetWriteDeadline(time.Now().Add(writeTimeout))
			if _, err := k.Write(rest[:n]); err != nil {
				return err
			}
			rest = rest[n:]
			r.noteProgress()
		}
		releaseBuffer(out)
		k.SetWriteDeadline(time.Time{}) // or every later tryWriteRaw would fail
	}
}

// endTLS sends the end of the TLS connection, for clients that read up to it. No other goroutine may write.
func (k *socket) endTLS() {
	if k.tls != nil && k.tls.CloseWrite() == nil {
		k.SetWriteDeadline(time.Time{}) // CloseWrite has made it pass, and the record is not in the socket yet
		_, _ = k.tryWriteTLS(nil)
	}
}

// certificate returns the certificate that the client has shown in its TLS handshake; nil: it has none.
func (k *socket) certificate() *x509.Certificate {
	c, ok := k.Conn.(*tls.Conn)
	if k.tls != nil {
		c, ok = k.tls.Conn, true
	}
	if !ok {
		return nil
	}
	if shown := c.ConnectionState().PeerCertificates; len(shown) > 0 {
		return shown[0]
	}
	return nil
}
