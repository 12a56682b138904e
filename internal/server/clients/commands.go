package clients

import (
	"errors"
	"io"
	"net"
	"net/netip"

	"quoll/transport/admin"
	"quoll/transport/backup"
	"quoll/zab"
)

// Commands executes the administrative commands that arrive on a client port.
type Commands interface {
	// Word returns the response to a four-letter word. arg holds the bytes that followed it.
	Word(from Caller, w admin.Word, arg []byte) []byte
	// StreamWord writes the response to a four-letter word without an argument to w, in pieces.
	StreamWord(w io.Writer, from Caller, word admin.Word) error
	// Backup writes a backup, or the reason for refusing one, to w. auth is user:password, and
	// proved holds the identities from the connection's certificate and SASL exchange.
	Backup(w io.Writer, remote netip.AddrPort, auth string, proved []zab.AuthID) error
}

// Caller is the sender of a four-letter word.
type Caller struct {
	Address netip.Addr
	Auth    []zab.AuthID // from its address and certificate
}

func (c *conn) caller() Caller {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Caller{Address: c.remote.Addr(), Auth: c.Auth}
}

// fourLetterWord responds to a four-letter word, and reports whether buf starts with one.
func (c *conn) fourLetterWord(buf []byte) bool {
	word, ok := admin.Known([4]byte(buf[:4]))
	if !ok {
		return false
	}
	c.m.stats.received.Add(1)
	c.m.metrics.BytesReceived.Add(int64(len(word)))

	// A response has no length, so only a reset shows the client that it was cut short. Arranging
	// that first covers every way in which the connection can end, including a crash.
	c.sock.resetOnClose(true)
	if c.respondToWord(word, buf[4:]) == nil {
		c.sock.resetOnClose(false)
		c.sock.endTLS()
	}
	return true
}

// respondToWord writes the response to a four-letter word. It fails if the client is gone or too
// slow, or if the server has closed the connection.
func (c *conn) respondToWord(word admin.Word, arg []byte) error {
	if word == admin.Wchc || word == admin.Wchp || word == admin.Dump {
		return c.streamListing(word)
	}
	response := c.m.runWord(c.caller(), word, arg)
	c.mu.Lock()
	c.usage.sending = cap(response)
	c.updateUsage()
	c.mu.Unlock()
	c.m.stats.sent.Add(1)
	return c.sock.write(response, c)
}

// runWord executes a four-letter word. Those that visit connections or files take turns. Health
// checks do not wait.
func (m *Manager) runWord(from Caller, w admin.Word, arg []byte) []byte {
	if w != admin.Ruok && w != admin.Isro && w != admin.Srvr && w != admin.Diag {
		m.reports <- struct{}{}
		defer func() { <-m.reports }()
	}
	return m.commands.Word(from, w, arg)
}

// backup serves a backup request once buf holds all of it, and then ends the connection.
func (c *conn) backup(buf []byte) error {
	auth, whole, err := backup.ParseRequest(buf[len(backup.Word):])
	if err != nil {
		return err
	}
	if !whole {
		c.sock.keep(buf)
		return nil
	}
	if string(buf[:len(backup.LoginWord)]) == backup.LoginWord {
		c.sock.keep(nil) // the tool waits for each response
		return c.backupLogin([]byte(auth))
	}
	c.mu.Lock()
	proved := c.Auth
	c.mu.Unlock()
	err = c.m.commands.Backup(clientWriter{c}, c.remote, auth, proved)
	if err != nil {
		return err
	}
	return net.ErrClosed
}

// backupLogin responds to one token of the SASL exchange that may precede a backup request.
func (c *conn) backupLogin(token []byte) error {
	reply, err := c.nextToken(token)
	if err != nil { // only the log says why
		_ = backup.Refuse(clientWriter{c}, "authentication failed: wrong credentials, or SASL is not configured on the server")
		return refusedBackupLogin.With("%v", err)
	}
	return c.sock.write(backup.AppendToken(nil, reply), c)
}

func (c *conn) nextToken(token []byte) ([]byte, error) {
	turn := c.newAuthTurn()
	defer turn.end()
	if err := turn.begin(); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Login == nil {
		c.Login = c.m.auth.NewLogin(c.remote)
	}
	if c.Login == nil {
		return nil, errors.New("SASL is not configured")
	}
	reply, ids, err := c.Login.Next(token)
	if err == nil && len(ids) > 0 {
		c.Login = nil
		c.AddAuth(ids)
	}
	return reply, err
}

// clientWriter writes to a client, which may be slow as long as it keeps reading.
type clientWriter struct{ c *conn }

// Write implements io.Writer.
func (w clientWriter) Write(b []byte) (int, error) {
	if err := w.c.sock.write(b, w.c); err != nil {
		return 0, err
	}
	return len(b), nil
}
