package znodecmd

import (
	"context"
	"fmt"
	"sync"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/recipecmd"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// eventQueue buffers a session's events for the command that prints them, so that the session never
// blocks. Create it with newEventQueue.
type eventQueue struct {
	mu    sync.Mutex
	queue []client.Event
	some  chan struct{} // signaled when queue is not empty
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

// event is a watch event in JSON output.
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

// follow prints events until the command is interrupted, the session ends, or done returns true. It
// calls state for each change of the session's state.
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

// watchCmd prints every change to a znode.
type watchCmd struct {
	cli.Target
	Recursive bool           `short:"R" aliases:"r" help:"Also watch all descendants."`
	Path      cli.ZnodePath  `arg:"" help:"Path of the znode, which need not exist yet."`
	Command   recipecmd.Argv `arg:"" optional:"" passthrough:"partial" help:"Command to run at the start and after each change, after --. It reads the znode's data from standard input."`
}

// Run performs the command. It sets the watch again after each reconnection and warns that changes
// in between are not reported.
func (w *watchCmd) Run(c *cli.Console) error {
	if len(w.Command) > 0 {
		return recipecmd.Watch(c, &w.Target, w.Path.String(), w.Recursive, w.Command)
	}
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
					fmt.Fprintln(c.Err, "reconnected; changes made while disconnected are not reported")
				} else {
					fmt.Fprintf(c.Err, "watching %s; press Ctrl-C to stop\n", w.Path)
				}
			}
			return nil
		}, func() bool { return false })
	})
}
