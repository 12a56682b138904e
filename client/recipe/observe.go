package recipe

import (
	"cmp"
	"context"
	"iter"
	"reflect"
	"sync"
	"sync/atomic"

	"quoll/client"
)

// observe yields the result of read, and again whenever a change under the recipe's path alters it.
func observe[T any](ctx context.Context, b *base, read func() (T, error)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		watching, cancel := context.WithCancel(ctx)
		defer cancel()
		var zero T
		var last *T
		events, err := b.client.WatchTree(watching, b.path)
		for err == nil {
			var value T
			if value, err = read(); err != nil {
				break
			}
			if last == nil || !reflect.DeepEqual(value, *last) {
				if last = &value; !yield(value, nil) {
					return
				}
			}
			if nextEvents(events) == nil {
				err = cmp.Or(context.Cause(ctx), client.ErrClosed)
			}
		}
		yield(zero, err)
	}
}

// nextEvents waits for an event and returns it with all others that are ready, or nil at the end.
func nextEvents(events <-chan client.Event) (batch []client.Event) {
	for e := range events {
		if batch = append(batch, e); len(events) == 0 || len(batch) == cap(events) {
			break
		}
	}
	return batch
}

// each calls f for 0 to n-1 concurrently, so that their requests are pipelined. It stops at an error.
func each(n int, f func(i int) error) error {
	var next atomic.Int64
	var workers sync.WaitGroup
	errs := make([]error, min(n, 64))
	for w := range errs {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && errs[w] == nil; i = int(next.Add(1)) - 1 {
				errs[w] = f(i)
			}
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}
