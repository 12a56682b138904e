package server

import (
	"errors"
	"io"
	"os"
	"syscall"

	"quoll/replica"
	"quoll/transport/wire"
)

// prepareLogin starts a SASL exchange if frame carries its first token. The caller holds c.mu.
func (c *clientConn) prepareLogin(frame []byte) {
	if c.Login == nil && replica.OpOf(frame) == wire.OpSASL {
		c.Login = c.s.auth.NewLogin(c.remote)
	}
}

// addSubject gives the client the identity in its certificate, if it presented one.
func (c *clientConn) addSubject() {
	cert := c.sock.certificate()
	if cert == nil {
		return
	}
	ids := c.s.auth.Subject(cert)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.AddAuth(ids)
}

// startTLS performs the TLS handshake. first holds the bytes already read from the client.
func (c *clientConn) startTLS(first []byte) error {
	credentials := c.s.auth.TLS.Clients
	err := c.sock.startTLS(credentials.Server(c.remote.Addr().String()), first)
	c.mu.Lock()
	c.stats.secure = err == nil
	c.mu.Unlock()
	if err == nil {
		c.addSubject()
	}
	switch {
	case err == nil, errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET): // a port probe
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return refusedSilence
	default:
		return refusedTLS.With("%s", credentials.Explain(err))
	}
}
