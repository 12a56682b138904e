package clients

import (
	"io"
	"net"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/admin"
)

// interruptedWords responds with a line, and calls interrupt before the response is complete.
type interruptedWords struct {
	Commands
	interrupt func() error
}

func (s interruptedWords) Word(Caller, admin.Word, []byte) []byte {
	_ = s.interrupt()
	return []byte("line\n")
}

func (s interruptedWords) StreamWord(w io.Writer, _ Caller, _ admin.Word) error {
	if _, err := io.WriteString(w, "line\n"); err != nil {
		return err
	}
	return s.interrupt()
}

func TestOnlyAWholeResponseEndsWithAnOrderlyClose(t *testing.T) {
	for name, test := range map[string]struct {
		word      admin.Word
		interrupt func(*conn) error
		whole     bool
	}{
		"wchp":                {admin.Wchp, func(*conn) error { return nil }, true},
		"cons":                {admin.Cons, func(*conn) error { return nil }, true},
		"wchp, write timeout": {admin.Wchp, func(*conn) error { return os.ErrDeadlineExceeded }, false},
		"dump, shutdown":      {admin.Dump, func(c *conn) error { c.close(); return nil }, false},
		"cons, shutdown":      {admin.Cons, func(c *conn) error { c.close(); return nil }, false},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			defer l.Close()
			far, err := net.Dial("tcp", l.Addr().String())
			require.NoError(t, err)
			defer far.Close()
			near, err := l.Accept()
			require.NoError(t, err)

			shared := NewShared(1)
			m, _ := newManager(newReplica(t, shared), shared, Ports{}, 0)
			c := m.newConn(near)
			m.commands = interruptedWords{interrupt: func() error { return test.interrupt(c) }}
			require.True(t, c.fourLetterWord([]byte(test.word)))
			c.close()

			response, err := io.ReadAll(far)
			if test.whole {
				require.NoError(t, err)
				require.Equal(t, "line\n", string(response))
			} else {
				require.Error(t, err)
			}
		})
	}
}
