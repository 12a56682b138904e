package znodecmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/recipecmd"
	"quoll/internal/conn"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/transport/wire/replay"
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
	Type     string `json:"type"`
	Path     string `json:"path"`
	Zxid     string `json:"zxid,omitempty"`
	Position string `json:"position,omitempty"` // for watch --since
}

func printEvent(t *cli.Target, c *cli.Console, e client.Event) error {
	return printEventAt(t, c, e, "")
}

func printEventAt(t *cli.Target, c *cli.Console, e client.Event, position string) error {
	if t.Output != "json" {
		return c.Printf("%v %s\n", e.Type, e.Path)
	}
	out := event{Type: e.Type.String(), Path: e.Path, Position: position}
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
			} else {
				err = printEvent(t, c, e)
				if err == nil && done() {
					return nil
				}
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
	Since     *string        `placeholder:"ZXID" help:"First print the changes after this zxid, or after a position from the JSON output. Fail rather than miss a change. Not with a command or in the shell."`
	Progress  bool           `help:"Also print the position when it advances without a change, so that a stored one stays recent. Not with a command or in the shell."`
	Path      cli.ZnodePath  `arg:"" readonly:"" help:"Path of the znode, which need not exist yet."`
	Command   recipecmd.Argv `arg:"" optional:"" allowempty:"" passthrough:"partial" help:"Command to run at the start and after each change, after --. It reads the znode's data from standard input."`
}

// Validate checks the flags.
func (w *watchCmd) Validate() error {
	if err := w.Target.Validate(); err != nil {
		return err
	}
	if len(w.Command) > 0 && w.Since != nil {
		return errors.New("--since cannot be used with a command, which reads the current data")
	}
	if len(w.Command) > 0 && w.Progress {
		return errors.New("--progress cannot be used with a command, which gets no positions")
	}
	_, err := w.subscription()
	return err
}

func (w *watchCmd) subscription() (conn.Subscription, error) {
	sub := conn.Subscription{Path: w.Path.String(), Recursive: w.Recursive, Progress: w.Progress}
	if w.Since != nil {
		after, err := replay.ParsePosition(*w.Since)
		if err != nil {
			return sub, fmt.Errorf("--since: %w", err)
		}
		sub.After = &after
	}
	return sub, nil
}

// Run performs the command. After each reconnection it resumes the watch, or warns that changes in
// between are not reported.
func (w *watchCmd) Run(c *cli.Console) error {
	if len(w.Command) > 0 {
		return recipecmd.Watch(c, &w.Target, w.Path.String(), w.Recursive, w.Command)
	}
	opts, err := w.Options()
	if err != nil {
		return err
	}
	opts.TLS, err = w.Credentials()
	if err != nil {
		return err
	}
	opts.Dial = c.Dialer()
	level := slog.LevelError
	if w.Since != nil {
		level = slog.LevelWarn // it outlives its session, so an outage would look like a quiet subtree
	}
	log := slog.New(slog.NewTextHandler(c.Err, &slog.HandlerOptions{Level: level}))
	sessions, err := conn.Open(c.Ctx, conn.Config{Transport: opts, Log: log})
	if err != nil {
		return c.Explain(&w.Target, w.Refused(err))
	}
	err = w.print(c, sessions)
	closing, cancel := context.WithTimeout(context.WithoutCancel(c.Ctx), w.Timeout)
	defer cancel()
	_ = sessions.Close(closing) // a session that cannot be closed expires
	return c.Explain(&w.Target, err)
}

// print prints the changes until the command is interrupted.
func (w *watchCmd) print(c *cli.Console, sessions *conn.Conn) error {
	sub, err := w.subscription()
	if err != nil {
		return err
	}
	var failure error
	reached, started := sub.After, false
	err = sessions.Follow(c.Ctx, sub, func(e conn.Change) bool {
		reached = &e.Position
		if e.Type == conn.Resumed || e.Type == conn.Restarted {
			failure = w.announce(c, e, started)
			started = true
		} else {
			failure = w.printChange(c, e)
		}
		return failure == nil
	})
	if failure != nil || c.Ctx.Err() != nil {
		return failure
	}
	if why := gapReason(err); why != "" {
		return fmt.Errorf("cannot report the changes after %v: %s; read %s again, and watch it from there", reached, why, sub.Path)
	}
	return err
}

// announce says that the watch has been set on a connection.
func (w *watchCmd) announce(c *cli.Console, e conn.Change, again bool) error {
	switch {
	case w.Progress && !e.Resumable:
		return fmt.Errorf("cannot report progress: %s; omit --progress", noHistory)
	case !again:
		fmt.Fprintf(c.Err, "watching %s; press Ctrl-C to stop\n", e.Path)
	case e.Type == conn.Resumed:
		fmt.Fprintln(c.Err, "reconnected; no change was missed")
	default:
		fmt.Fprintln(c.Err, "reconnected; changes made while disconnected are not reported")
	}
	return nil
}

func (w *watchCmd) printChange(c *cli.Console, e conn.Change) error {
	position := ""
	if e.Resumable {
		position = e.Position.String()
	}
	switch {
	case e.Type != conn.Progress:
		return printEventAt(&w.Target, c, client.Event{Type: e.Type, Path: e.Path, Zxid: e.Position.Zxid}, position)
	case w.WantsJSON():
		return c.JSONLine(event{Type: "Progress", Path: e.Path, Zxid: cli.Hex(uint64(e.Position.Zxid)), Position: position})
	default:
		return c.Printf("Progress %s %s\n", e.Path, position)
	}
}

const noHistory = "the server keeps no history of changes"

// gapReason says why --since would have missed a change. It returns "" for any other error.
func gapReason(err error) string {
	switch {
	case errors.Is(err, conn.ErrNotKept):
		return "too old: the server no longer has them, or the zxid belongs to another history"
	case errors.Is(err, conn.ErrNotVisible):
		return "too old: this client's access to a changed znode is no longer the same"
	case errors.Is(err, conn.ErrNoHistory), errors.Is(err, errors.ErrUnsupported):
		return noHistory
	default:
		return ""
	}
}
