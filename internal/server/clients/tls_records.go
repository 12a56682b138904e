package clients

import "encoding/binary"

// recordCursor follows the boundaries of the TLS records in a stream. crypto/tls keeps its input
// buffer for the life of the connection, and if it may read beyond the end of a record, that buffer
// grows to between two and four records.
type recordCursor struct {
	header [5]byte // type, version and length
	filled uint8   // bytes of header
	body   uint16  // bytes of the record that are still to come, once its header is complete
}

// next consumes the bytes of b that belong to the current record, and returns their number.
func (r *recordCursor) next(b []byte) (n int) {
	if r.body == 0 {
		n = copy(r.header[r.filled:], b)
		r.filled += uint8(n)
		if int(r.filled) < len(r.header) {
			return n
		}
		r.filled, r.body = 0, binary.BigEndian.Uint16(r.header[3:])
	}
	body := min(int(r.body), len(b)-n)
	r.body -= uint16(body)
	return n + body
}

// skip consumes all of b.
func (r *recordCursor) skip(b []byte) {
	for len(b) > 0 {
		b = b[r.next(b):]
	}
}
