package transport

import (
	"net"

	"quoll/zab"
)

// gatherBytes is the size above which a link's writer sends a value from where it is, with a vectored
// write, instead of copying it into the frame.
const gatherBytes = 4 << 10

// splice is a value that belongs at an offset of an encoder's buffer.
type splice struct {
	at    int
	value []byte
}

// splicedBytes returns the total size of the values that the buffer omits from the current frame.
func (e *encoder) splicedBytes() (n int) {
	for _, s := range e.splices {
		n += len(s.value)
	}
	return n
}

// gather encodes m and passes the frame to write in pieces of at most limit bytes. If vectored is
// set, they refer to the large values of m instead of copies. The encoder is empty afterwards.
func (e *encoder) gather(m *zab.Message, v version, vectored bool, limit int, write func(net.Buffers) error) (err error) {
	e.gathering = vectored
	e.message(m, v)
	splices := e.splices
	e.gathering, e.splices = false, nil
	defer e.reset()

	piece, remaining := make(net.Buffers, 0, 2*len(splices)+1), limit
	add := func(p []byte) {
		for len(p) > 0 && err == nil {
			n := min(len(p), remaining)
			piece = append(piece, p[:n])
			p = p[n:]
			remaining -= n
			if remaining == 0 {
				err = write(piece)
				piece, remaining = piece[:0], limit
			}
		}
	}

	at := 0
	for _, s := range splices {
		add(e.out.buf[at:s.at])
		add(s.value)
		at = s.at
	}
	add(e.out.buf[at:])
	if len(piece) > 0 {
		return write(piece)
	}
	return err
}

// writeMessage encodes and writes a postponed message.
func (l *link) writeMessage(e *encoder, m *zab.Message) error {
	vectored := l.direct != nil // TLS would make a record and a system call of every part
	return e.gather(m, l.version, vectored, writePiece, func(piece net.Buffers) error {
		if err := l.conn.SetWriteDeadline(now().Add(l.links.writeTimeout)); err != nil {
			return err
		}
		_, err := piece.WriteTo(l.conn)
		return err
	})
}
