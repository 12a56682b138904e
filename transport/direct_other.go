//go:build !unix

package transport

import (
	"io"
	"net"
)

// direct takes nothing here: the writer's goroutine does it all.
type direct struct{}

func newDirect(net.Conn) *direct { return &direct{} }

func (*direct) write([]byte) int { return 0 }

func readDirectly(conn net.Conn) io.Reader { return conn }
