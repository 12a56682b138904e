// Package words sends a four-letter word over a connection and reads the response. A response has
// no length, so the package decides from its text and from how the connection ended whether it is
// complete.
package words

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"

	"quoll/internal/human"
)

// Ask sends word and returns the complete response. A response of more than limit bytes is an
// *IncompleteError, like one that is cut short.
func Ask(ctx context.Context, conn net.Conn, word string, limit int) (string, error) {
	response := boundedText{word: word, limit: limit}
	err := Copy(ctx, &response, conn, word)
	text := response.text.String()
	if cut, ok := errors.AsType[*IncompleteError](err); ok {
		cut.Lines = text[:strings.LastIndexByte(text, '\n')+1]
	}
	if err != nil {
		return "", err
	}
	return text, nil
}

var errTooLarge = errors.New("the response is larger than the limit")

// boundedText collects a response up to a limit.
type boundedText struct {
	text  strings.Builder
	word  string
	limit int
}

// Write implements io.Writer.
func (t *boundedText) Write(b []byte) (int, error) {
	n, _ := t.text.Write(b[:min(len(b), t.limit-t.text.Len())]) // it never fails
	if n < len(b) {
		cause := fmt.Errorf("%w of %s; save it to a file with quoll 4lw %s", errTooLarge, human.Bytes(t.limit), t.word)
		return n, &IncompleteError{Bytes: int64(t.limit), cause: cause}
	}
	return n, nil
}

// Copy sends word and writes the response to w as it arrives. It returns an *IncompleteError if w
// has received only a part, and any error of w unchanged. It closes conn if ctx ends.
func Copy(ctx context.Context, w io.Writer, conn net.Conn, word string) error {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	r := response{word: word}
	buf := make([]byte, 32<<10)
	_, end := io.WriteString(conn, word)
	for end == nil {
		var n int
		n, end = conn.Read(buf)
		if n == 0 {
			continue
		}
		r.add(buf[:n])
		if _, err := w.Write(buf[:n]); err != nil {
			return err
		}
	}

	closed := errors.Is(end, io.EOF)
	if !closed && ctx.Err() != nil {
		end = context.Cause(ctx)
	}
	reset := isReset(end)
	switch {
	case r.size == 0 && (closed || reset):
		return &NoResponseError{end}
	case r.size == 0:
		return end
	case r.hasEnded(), closed && !r.isCutListing(), reset && r.mayHaveEnded():
		return nil
	default:
		return &IncompleteError{Bytes: r.size, cause: end}
	}
}

func isReset(err error) bool {
	const onWindows = syscall.Errno(10054) // WSAECONNRESET
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, onWindows)
}

// NoResponseError is a connection that was closed or reset before any response. The causes look
// alike.
type NoResponseError struct{ cause error }

// Error implements error.
func (*NoResponseError) Error() string {
	return "connection closed without a response; possible causes: this address has reached maxClientCnxns, " +
		"the port expects TLS, a proxy has no server behind it, or the server does not know the word"
}

// Unwrap returns the error that ended the connection.
func (e *NoResponseError) Unwrap() error { return e.cause }

// IncompleteError is a response of which only the start has arrived.
type IncompleteError struct {
	Bytes int64  // received
	Lines string // the whole lines among them; only Ask sets it
	cause error
}

// TooLarge reports whether the client stopped reading at its limit on size.
func (e *IncompleteError) TooLarge() bool { return errors.Is(e.cause, errTooLarge) }

// Timeout reports whether the client gave up waiting for the rest.
func (e *IncompleteError) Timeout() bool {
	return errors.Is(e.cause, context.DeadlineExceeded) || errors.Is(e.cause, os.ErrDeadlineExceeded)
}

// Error implements error.
func (e *IncompleteError) Error() string {
	text := "the response is incomplete after " + human.Bytes(e.Bytes) + ": "
	switch {
	case e.TooLarge():
		return e.cause.Error()
	case e.Timeout():
		return text + "the rest did not arrive in time; allow a longer timeout"
	case isReset(e.cause), errors.Is(e.cause, io.EOF), errors.Is(e.cause, io.ErrUnexpectedEOF):
		return text + "the server or a proxy ended the connection, as a server does when it stops or when " +
			"its response is read too slowly; try again"
	default:
		return text + e.cause.Error()
	}
}

// Unwrap returns the error that ended the response.
func (e *IncompleteError) Unwrap() error { return e.cause }
