package compare

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"quoll/jepsen/cluster"
)

// disk decides how long each fsync of one server is delayed. The zero value is healthy.
type disk struct {
	mu      sync.Mutex
	delay   func() time.Duration // nil while healthy
	fault   context.Context      // done when the disk heals
	delayed int                  // fsyncs since the fault began
}

// interceptDisks makes an ensemble's servers start through ExecIntercepted.
func (c *comparison) interceptDisks(e *ensemble, o *cluster.Options) {
	e.disks = make([]disk, o.Size)
	o.Prefix = func(int) []string { return []string{c.Program, "intercept"} }
	o.Pipes = func(i int) (stdin, stdout *os.File, err error) {
		socket, err := e.disks[i].attach()
		return socket, socket, err
	}
}

// slow adds delay() to every fsync. heal releases those that still wait. It fails if there was no
// fsync at all, since the fault then had no effect.
func (d *disk) slow(delay func() time.Duration) (heal func() error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	fault, cancel := context.WithCancel(context.Background())
	d.delay = delay
	d.fault = fault
	d.delayed = 0
	return func() error {
		d.mu.Lock()
		defer d.mu.Unlock()
		cancel()
		d.delay = nil
		if d.delayed == 0 {
			return errNoFsync
		}
		return nil
	}
}

// slowAll adds delay to every fsync of every server, like disk.slow.
func (e *ensemble) slowAll(delay time.Duration) (heal func() error) {
	var heals []func() error
	for i := range e.disks {
		heals = append(heals, e.disks[i].slow(func() time.Duration { return delay }))
	}
	return func() (err error) {
		for _, heal := range heals {
			err = errors.Join(err, heal())
		}
		return err
	}
}

var errNoFsync = errors.New("the server called no fsync while its disk was slow")

// next returns the delay of an fsync that starts now, and a context that cuts it short.
func (d *disk) next() (context.Context, time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.delay == nil {
		return context.Background(), 0
	}
	d.delayed++
	return d.fault, d.delay()
}

// fault is a temporary failure of a server that leaves its sockets open.
type fault struct {
	lasts time.Duration
	fsync time.Duration // added to each fsync while the fault lasts; 0 pauses the process instead
}

// inject applies the fault to a server, and returns when it is over.
func (f fault) inject(ctx context.Context, e *ensemble, server int) error {
	if f.fsync > 0 {
		heal := e.disks[server].slow(func() time.Duration { return f.fsync })
		return errors.Join(pause(ctx, f.lasts), heal())
	}
	e.Pause(server)
	defer e.Resume(server)
	return pause(ctx, f.lasts)
}
