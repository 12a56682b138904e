package znodecmd

import (
	"context"
	"fmt"
	"sync"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// eventQueue takes the events of a session, which must not wait, for a command that prints them. The zero value is
// not ready: see newEventQueue.
type eventQueue struct {
	mu    sync.Mutex
	queue []client.Event
	some  chan struct{} // holds a word when there is something in queue
}

func newEventQueue() *eventQueue { return &eventQueue{some: make(chan struct{}, 1)} }

// add is the OnEvent of the session.
func (q *eventQueue) add(e client.Event) {
	q.mu.Lock()
	q.queue = append(q.queue, e)
	q.mu.Unlock()
	select {
	case q.some <- struct{}{}:
	default:
	}
}

func (q *eventQueue) take() []client.Event {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := q.queue
	q.queue = nil
	return all
}

// event is one in machine-readable output.
type event struct {
	Type string `json:"type"`
	Path string `json:"path"`
	Zxid string `json:"zxid,omitempty"`
}

func printEvent(t *cli.Target, c *cli.Console, e client.Event) error {
	if t.Output != "json" {
		return c.Printf("%v %s\n", e.Type, e.Path)
	}
	out := event{Type: e.Type.String(), Path: e.Path}
	if e.Zxid > 0 {
		out.Zxid = cli.Hex(uint64(e.Zxid))
	}
	return c.JSONLine(out)
}

// follow prints events until the command is interrupted, the session is over, or done says so. state is told of each
// new state of the session.
func follow(t *cli.Target, c *cli.Console, s *client.Client, q *eventQueue, state func(int32) error, done func() bool) error {
	for {
		for _, e := range q.take() {
			var err error
			if e.Type == wire.EventNone {
				err = state(e.State)
			} else if err = printEvent(t, c, e); err == nil && done() {
				return nil
			}
			if err != nil {
				return err
			}
		}
		select {
		case <-q.some:
		case <-c.Ctx.Done():
			return nil
		case <-s.Done():
			return s.Err()
		}
	}
}

// watchFlag is for commands that read: they may wait for the next change.
type watchFlag struct {
	Watch bool `short:"w" help:"Then wait for the next change and print the event."`
}

// reading is with for a command that reads, and that may wait for an event afterwards.
func reading(t *cli.Target, c *cli.Console, w watchFlag, f func(ctx context.Context, s *client.Client) error) error {
	if !w.Watch {
		return t.With(c, f)
	}
	q := newEventQueue()
	return t.Watching(c, q.add, func(ctx context.Context, s *client.Client) error {
		asking, cancel := context.WithTimeout(ctx, t.Timeout)
		defer cancel()
		if err := f(asking, s); err != nil {
			return err
		}
		lost := func(state int32) error {
			if state == wire.StateDisconnected {
				return fmt.Errorf("%w: a change may have been missed", client.ErrConnectionLoss)
			}
			return nil
		}
		return follow(t, c, s, q, lost, func() bool { return true })
	})
}

// watchCmd prints all that happens to a znode.
type watchCmd struct {
	cli.Target
	Recursive bool          `short:"R" help:"Also watch all descendants."`
	Path      cli.ZnodePath `arg:"" help:"Path of the znode, which need not exist yet."`
}

// Run performs the command. The watch is set again on each new connection; what happened between two of them is not told,
// and that is said.
func (w *watchCmd) Run(c *cli.Console) error {
	q := newEventQueue()
	return w.Watching(c, q.add, func(ctx context.Context, s *client.Client) error {
		mode := wire.AddWatchPersistent
		if w.Recursive {
			mode = wire.AddWatchPersistentRecursive
		}
		lost := false
		return follow(&w.Target, c, s, q, func(state int32) error {
			switch state {
			case wire.StateDisconnected:
				lost = true
			case wire.StateSyncConnected:
				if err := s.AddWatch(c.Ctx, w.Path.String(), mode); err != nil {
					return err
				}
				if lost {
					fmt.Fprintln(c.Err, "connected again; what happened meanwhile is not told")
				} else {
					fmt.Fprintf(c.Err, "watching %s, interrupt to stop\n", w.Path)
				}
			}
			return nil
		}, func() bool { return false })
	})
}
