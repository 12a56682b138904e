package transport

import (
	"context"
	"net"
	"time"
)

// TCP retransmits an unacknowledged SYN only after a second, which is a large part of what a lease
// has left after an outage. Staggered attempts divide that second.
const (
	staggeredDials = 4
	dialStagger    = time.Second / staggeredDials
)

// dialStaggered starts another attempt at every dialStagger while none has ended. The first to end
// decides the result, and the others are cancelled.
func dialStaggered(ctx context.Context, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first, decided := make(chan result), make(chan struct{})
	defer close(decided)
	attempt := func() {
		conn, err := dial(ctx)
		select {
		case first <- result{conn, err}: // the caller now owns conn
		case <-decided:
			if err == nil {
				_ = conn.Close()
			}
		}
	}
	for range staggeredDials {
		go attempt()
		select {
		case r := <-first:
			return r.conn, r.err
		case <-time.After(dialStagger): // still pending; start the next attempt, if any
		}
	}
	r := <-first
	return r.conn, r.err
}
