package clients

import (
	"io"
	"net"
	"net/netip"

	"quoll/transport/admin"
	"quoll/transport/backup"
)

// Commands executes the administrative commands that arrive on a client port.
type Commands interface {
	// Word returns the response to a four-letter word. arg holds the bytes that followed it.
	Word(w admin.Word, arg []byte) []byte
	// Backup writes a backup, or the reason for refusing one, to w. auth is user:password.
	Backup(w io.Writer, remote netip.AddrPort, auth string) error
}

// fourLetterWord responds to a four-letter word, and reports whether buf starts with one.
func (c *conn) fourLetterWord(buf []byte) bool {
	word, ok := admin.Known([4]byte(buf[:4]))
	if !ok {
		return false
	}
	_ = c.sock.write(c.m.commands.Word(word, buf[4:]), c) // fails only if the client is gone
	c.sock.endTLS()
	return true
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
	if err = c.m.commands.Backup(backupWriter{c}, c.remote, auth); err != nil {
		return err
	}
	return net.ErrClosed
}

// backupWriter writes to a client, which may be slow as long as it keeps reading.
type backupWriter struct{ c *conn }

// Write implements io.Writer.
func (w backupWriter) Write(b []byte) (int, error) {
	if err := w.c.sock.write(b, w.c); err != nil {
		return 0, err
	}
	return len(b), nil
}
