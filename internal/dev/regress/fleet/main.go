// Command fleet is the Go member of the differential campaign's fleet. The campaign copies this file
// into the source tree of each release and builds it there, so it may use only the API that v0.11.0
// has. Fleet.java and fleet.py are the other members.
//
// The arguments are the servers, the number of sessions, the timeout of the even ones in
// milliseconds, the watches per session, "persistent" or "one-shot", the size of the large value and
// the number of short sessions to open per second. Odd sessions have a timeout of 30 s. Sessions 0
// and 1 write and read ten times a second, and session 2 writes the large value.
//
// Each line of output has a time in Unix milliseconds, a word and its arguments:
//
//	ready                 all sessions have started
//	wrote SESSION N       the create of /acks/SESSION-N was acknowledged
//	large SESSION         the large value was written and read back
//	read SESSION N        a read of /clock that began at this time returned N
//	held LOCK TOKEN       the lock was held at this time
//	expired, lost, failed, refused, differs
//
// The program ends when its standard input does.
package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"
	"sync"
	"time"

	"quoll/client"
	"quoll/client/recipe"
)

const (
	longTimeout = 30 * time.Second
	pace        = 100 * time.Millisecond
)

type fleet struct {
	servers                                  string
	sessions, timeout, watches, large, churn int
}

func report(at time.Time, words ...any) {
	fmt.Fprintln(os.Stdout, append([]any{at.UnixMilli()}, words...)...)
}

// succeeded reports a failed request.
func succeeded(err error) bool {
	if err != nil {
		report(time.Now(), "failed", err)
	}
	return err == nil
}

func main() {
	number := func(i int) int {
		n, _ := strconv.Atoi(os.Args[i])
		return n
	}
	f := fleet{os.Args[1], number(2), number(3), number(4), number(6), number(7)}
	ctx := context.Background()
	var started sync.WaitGroup
	for i := range f.sessions {
		started.Go(func() { f.start(ctx, i) })
	}
	started.Wait()
	c := f.connect(ctx, longTimeout)
	cache, err := recipe.NewCache(ctx, c, "/cached")
	for !succeeded(err) {
		time.Sleep(time.Second)
		cache, err = recipe.NewCache(ctx, c, "/cached")
	}
	report(time.Now(), "ready")
	go f.comeAndGo(ctx)
	_, _ = io.Copy(io.Discard, os.Stdin)
	checkCache(ctx, c, cache)
}

func (f fleet) connect(ctx context.Context, timeout time.Duration) *client.Client {
	for {
		c, err := client.Connect(ctx, f.servers,
			client.WithSessionTimeout(timeout), client.WithLogger(slog.New(slog.DiscardHandler)))
		if err == nil {
			return c
		}
		report(time.Now(), "refused", err)
		time.Sleep(time.Second)
	}
}

func (f fleet) start(ctx context.Context, i int) {
	timeout := longTimeout
	if i%2 == 0 {
		timeout = time.Duration(f.timeout) * time.Millisecond
	}
	c, name := f.connect(ctx, timeout), fmt.Sprint("go", i)
	var watching sync.WaitGroup
	const window = 100
	for first := range window {
		watching.Go(func() {
			for w := first; w < f.watches; w += window {
				_, err := c.Watch(ctx, fmt.Sprintf("/watched/%s-%d", name, w))
				succeeded(err)
			}
		})
	}
	watching.Wait()
	go countExpiries(c)
	go hold(ctx, c, i/3) // three contenders, of both timeouts
	switch i {
	case 0, 1:
		go write(ctx, c, name)
		go read(ctx, c, name)
	case 2:
		go writeLarge(ctx, c, name, make([]byte, f.large))
	}
}

func countExpiries(c *client.Client) {
	for id := c.SessionID(); ; {
		_, changed := c.State()
		if now := c.SessionID(); now != id {
			id = now
			report(time.Now(), "expired")
		}
		<-changed
	}
}

// hold contends for a lock, and keeps it for as long as it can.
func hold(ctx context.Context, c *client.Client, lock int) {
	for mutex := recipe.NewMutex(c, fmt.Sprint("/locks/", lock)); ; time.Sleep(pace) {
		lease, err := mutex.Lock(ctx)
		if !succeeded(err) {
			continue
		}
		for now := time.Now(); lease.Context().Err() == nil; now = time.Now() {
			// On a busy machine the context may be canceled late. Newer releases report the deadline.
			if l, ok := any(lease).(interface{ Deadline() time.Time }); !ok || now.Before(l.Deadline()) {
				report(now, "held", lock, lease.Token())
			}
			time.Sleep(2 * pace)
		}
		report(time.Now(), "lost", context.Cause(lease.Context()))
		_ = lease.Release(ctx) // it is lost already
	}
}

func write(ctx context.Context, c *client.Client, name string) {
	for n := 0; ; n++ {
		if _, err := c.Create(ctx, fmt.Sprintf("/acks/%s-%d", name, n), nil); succeeded(err) {
			report(time.Now(), "wrote", name, n)
		}
		time.Sleep(pace)
	}
}

func read(ctx context.Context, c *client.Client, name string) {
	for ; ; time.Sleep(pace) {
		began := time.Now()
		if _, stat, err := c.Get(ctx, "/clock"); succeeded(err) {
			report(began, "read", name, stat.Version)
		}
	}
}

func writeLarge(ctx context.Context, c *client.Client, name string, value []byte) {
	for ; ; time.Sleep(time.Second) {
		_, err := c.Set(ctx, "/large", value, client.AnyVersion)
		if err == nil {
			_, _, err = c.Get(ctx, "/large")
		}
		if succeeded(err) {
			report(time.Now(), "large", name)
		}
	}
}

func (f fleet) comeAndGo(ctx context.Context) {
	for f.churn > 0 {
		_ = f.connect(ctx, longTimeout).Close(ctx) // otherwise the session expires
		time.Sleep(time.Second / time.Duration(f.churn))
	}
}

// checkCache waits for the cache to agree with the tree, which no longer changes. It allows a session
// timeout, in which the client notices a half-open connection.
func checkCache(ctx context.Context, c *client.Client, cache *recipe.Cache) {
	ctx, cancel := context.WithTimeout(ctx, longTimeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(pace) {
		if c.Sync(ctx) != nil {
			continue
		}
		names, err := c.Children(ctx, "/cached")
		same := err == nil && len(cache.All()) == 1+len(names)
		for _, name := range names { // a znode is never changed, and a name is never used again
			_, ok := cache.Get("/cached/" + name)
			same = same && ok
		}
		if same {
			return
		}
	}
	report(time.Now(), "differs")
}
