package client

import (
	"context"
	"slices"
)

// Bounds on what a bulk operation has in flight.
const (
	BulkRequests = 1024
	BulkBytes    = 8 << 20
)

// Bulk is Pipeline within those bounds. size returns the bytes of data that request i sends or
// receives; nil means none. A request that exceeds BulkBytes is sent alone.
func Bulk(
	ctx context.Context, n int, size func(i int) int, send func(i int, done func(Reply)), check func(i int, r Reply) error,
) error {
	if size == nil {
		return Pipeline(ctx, n, BulkRequests, send, check)
	}
	for from := 0; from < n; {
		to, bytes := from+1, size(from)
		for ; to < n; to++ {
			bytes += size(to)
			if bytes > BulkBytes {
				break
			}
		}
		err := Pipeline(ctx, to-from, BulkRequests,
			func(i int, done func(Reply)) { send(from+i, done) },
			func(i int, r Reply) error { return check(from+i, r) })
		if err != nil {
			return err
		}
		from = to
	}
	return nil
}

// Pipeline sends requests 0 to n-1 with at most width in flight, and passes each reply to check. It
// stops at, and returns, the first error from check, which runs in the caller's goroutine and may
// keep the Body.
func Pipeline(ctx context.Context, n, width int, send func(i int, done func(Reply)), check func(i int, r Reply) error) error {
	type end struct {
		i int
		r Reply
	}
	ends := make(chan end, width) // so that no callback ever waits
	sent, ended := 0, 0
	for sent < n || ended < sent {
		for sent < n && sent-ended < width {
			i := sent
			sent++
			send(i, func(r Reply) {
				r.Body = slices.Clone(r.Body) // valid only during the callback
				ends <- end{i, r}
			})
		}
		select {
		case e := <-ends:
			ended++
			if err := check(e.i, e.r); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
