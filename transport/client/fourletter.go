package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
)

// maxWordResponse limits the response to a four-letter word, in bytes. Those of dump and cons grow
// with the number of connections.
const maxWordResponse = 64 << 20

// FourLetterWord sends a four-letter word, such as srvr, to a server and returns the response. A
// server closes the connection without a response if it does not know the word.
func FourLetterWord(ctx context.Context, addr, word string) (string, error) {
	return new(Options).FourLetterWord(ctx, addr, word)
}

// FourLetterWord sends a four-letter word to addr, using the dialer and TLS settings of o.
func (o *Options) FourLetterWord(ctx context.Context, addr, word string) (string, error) {
	if len(word) != 4 {
		return "", fmt.Errorf("client: %q is not a four-letter word", word)
	}
	conn, err := o.Connect(ctx, addr)
	if err != nil {
		return "", fmt.Errorf("client: %s: connect to %s: %w", word, addr, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	var response []byte
	if _, err = io.WriteString(conn, word); err == nil {
		response, err = io.ReadAll(io.LimitReader(conn, maxWordResponse))
	}
	switch {
	case len(response) > 0:
		return string(response), nil
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case err == nil:
		err = noResponseError{io.EOF}
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		err = noResponseError{err}
	}
	return "", fmt.Errorf("client: %s to %s: %w", word, addr, err)
}

// noResponseError is a connection that was closed or reset before any response. The causes look alike.
type noResponseError struct{ cause error }

func (noResponseError) Error() string {
	return "connection closed without a response; possible causes: this address has reached maxClientCnxns, " +
		"the port expects TLS, a proxy has no server behind it, or the server does not know the word"
}

func (e noResponseError) Unwrap() error { return e.cause }
