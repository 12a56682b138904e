package backup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// LoginWord starts a request that carries one SASL token. A tool that authenticates with SASL
// completes that exchange before it sends Word.
const LoginWord = "bkau"

// AppendToken appends the server's reply to a SASL token.
func AppendToken(b, token []byte) []byte {
	return append(binary.BigEndian.AppendUint32(append(b, granted), uint32(len(token))), token...)
}

// Exchange sends a SASL token and returns the server's.
func Exchange(conn io.ReadWriter, token []byte) ([]byte, error) {
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32([]byte(LoginWord), uint32(len(token))), token...)); err != nil {
		return nil, err
	}
	var head [1 + 4]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return nil, fmt.Errorf("backup: no response to SASL; the server may not support backups: %w", err)
	}
	n := binary.BigEndian.Uint32(head[1:])
	switch {
	case head[0] == refused:
		rest, _ := io.ReadAll(io.LimitReader(conn, maxReason))
		return nil, fmt.Errorf("%w: %s%s", ErrRefused, head[1:], rest)
	case head[0] != granted || n > maxAuth:
		return nil, errors.New("backup: unexpected response; the server does not support backups")
	}
	reply := make([]byte, n)
	_, err := io.ReadFull(conn, reply)
	return reply, err
}
