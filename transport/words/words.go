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

// Ask sends word and returns the complete response, which may have at most limit bytes.
func Ask(ctx context.Context, conn net.Conn, word string, limit int) (string, error) {
	response := boundedText{word: word, limit: limit}
	if err := Copy(ctx, &response, conn, word); err != nil {
		return "", err
	}
	return response.text.String(), nil
}

// boundedText collects a response up to a limit.
type boundedText struct {
	text  strings.Builder
	word  string
	limit int
}

// Write implements io.Writer.
func (t *boundedText) Write(b []byte) (int, error) {
	if t.text.Len()+len(b) > t.limit {
		return 0, fmt.Errorf("the response is larger than the limit of %s; save it to a file with quoll 4lw %s",
			human.Bytes(t.limit), t.word)
	}
	return t.text.Write(b)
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
	Bytes int64 // received
	cause error
}

// Timeout reports whether the client gave up waiting for the rest.
func (e *IncompleteError) Timeout() bool {
	return errors.Is(e.cause, context.DeadlineExceeded) || errors.Is(e.cause, os.ErrDeadlineExceeded)
}

// Error implements error.
func (e *IncompleteError) Error() string {
	text := "the response is incomplete after " + human.Bytes(e.Bytes) + ": "
	switch {
	case e.Timeout():
		return text + "the rest did not arrive in time; allow a longer timeout"
	case isReset(e.cause), errors.Is(e.cause, io.EOF), errors.Is(e.cause, io.ErrUnexpectedEOF):
		return text + "the server or a proxy ended the connection, as a server does when it stops or when " +
			"its response is read too slowly; try again"
	default:
		return text + e.cause.Error()
	}
}

// Unwrap returns the error that ended the connection.
func (e *IncompleteError) Unwrap() error { return e.cause }
