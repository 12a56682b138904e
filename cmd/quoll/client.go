package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"quoll/transport/client"
)

// target says which servers a command talks to, and as whom.
type target struct {
	Server  []string      `default:"127.0.0.1:2181" placeholder:"HOST:PORT" help:"Servers to try, in this order. A path behind the last one is the root for this command, as in a:2181,b:2181/app."`
	Timeout time.Duration `default:"10s" help:"Give up after this time; also the session's time-out."`
	Output  string        `short:"o" enum:"text,json" default:"text" help:"Form of the output: text or json."`
	accessFlags
}

// options returns those of a session, or what is wrong with the flags.
func (t *target) options() (client.Options, error) {
	servers, root, err := client.ParseServers(strings.Join(t.Server, ","))
	if err != nil {
		return client.Options{}, fmt.Errorf("--server: %w", err)
	}
	if t.Timeout <= 0 {
		return client.Options{}, fmt.Errorf("--timeout %v: want a positive time", t.Timeout)
	}
	opts, err := t.identities()
	opts.Servers, opts.Root, opts.SessionTimeout = servers, root, t.Timeout
	return opts, err
}

// Validate is called by the command line's parser.
func (t *target) Validate() error {
	_, err := t.options()
	return err
}

// with runs f in a session that is closed afterwards. f has as long as --timeout says.
func (t *target) with(c *console, f func(ctx context.Context, s *client.Client) error) error {
	return t.within(c, t.Timeout, f)
}

// within is with for what takes as many requests as there are znodes: then --timeout is for each of them, and
// for the session to come about. limit 0: there is no other.
func (t *target) within(c *console, limit time.Duration, f func(ctx context.Context, s *client.Client) error) error {
	opts, err := t.options()
	if err != nil {
		return err
	}
	return t.session(c, opts, limit, f)
}

// watching is within without a limit, for a command that waits for events.
func (t *target) watching(c *console, q *eventQueue, f func(ctx context.Context, s *client.Client) error) error {
	opts, err := t.options()
	if err != nil {
		return err
	}
	opts.OnEvent = q.add
	return t.session(c, opts, 0, f)
}

func (t *target) session(
	c *console, opts client.Options, limit time.Duration, f func(ctx context.Context, s *client.Client) error,
) error {
	ctx := c.ctx
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	var err error
	if opts.TLS, err = t.credentials(); err != nil {
		return err
	}
	s, err := client.Dial(ctx, opts)
	if err != nil {
		return c.explain(t, t.refused(err))
	}
	err = f(ctx, s)
	// The session goes in any case: a script that polls must not leave one behind each time.
	leave, done := context.WithTimeout(context.WithoutCancel(ctx), t.Timeout)
	defer done()
	if left := s.Close(leave); err == nil {
		err = left
	}
	return c.explain(t, err)
}
