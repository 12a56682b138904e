package client

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
)

// tightSocket accepts room bytes.
type tightSocket struct {
	room int
	got  []byte
}

func (s *tightSocket) Send(p []byte) int {
	n := min(len(p), s.room-len(s.got))
	s.got = append(s.got, p[:n]...)
	return n
}

func TestWriterGetsWhatTheCallerDidNotSend(t *testing.T) {
	first := wire.AppendRequest(nil, 1, wire.OpSync, nil)
	both := wire.AppendRequest(first, 2, wire.OpSync, nil)
	for room := range len(both) + 1 {
		s := &tightSocket{room: room}
		c := &Client{opts: Options{MaxPending: 2}, writerWaits: true, direct: s, wake: make(chan struct{}, 1)}
		c.Do(wire.OpSync, nil, nil)
		require.Equal(t, room < len(first), len(c.wake) == 1, "the writer wakes only for a remainder")
		c.Do(wire.OpSync, nil, nil)
		require.Len(t, c.wake, 1)
		require.Len(t, s.got, min(room, len(first)), "a pipelined request is left to the writer")
		require.Equal(t, both, append(s.got, c.out...))
	}
}
