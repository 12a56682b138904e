package znodecmd

import (
	"fmt"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
	"quoll/transport/wire"
)

// oneShot makes a command of the verb V: it adds the client flags and runs V in its own session.
type oneShot[V any] struct {
	cli.Target
	Verb V `embed:""`
}

func (cmd *oneShot[V]) verb() verb { return any(&cmd.Verb).(verb) }

// Examples implements cli.Command.
func (cmd *oneShot[V]) Examples() string { return any(&cmd.Verb).(cli.Command).Examples() }

// Run performs the command.
func (cmd *oneShot[V]) Run(c *cli.Console) error {
	s := newSession(c, cmd.Target)
	s.oneShot = true
	err := s.execute(c.Ctx, cmd.verb())
	if err == nil {
		err = s.linger()
	}
	s.warn(s.close())
	return c.Explain(&s.target, err)
}

// linger waits for the event of a watch that the verb has set, or holds its ephemeral znode until
// the command is interrupted.
func (s *session) linger() error {
	switch {
	case len(s.watches) > 0:
		lost := func(state int32) error {
			if state == wire.StateDisconnected {
				return fmt.Errorf("%w: a change may have been missed", client.ErrConnectionLoss)
			}
			return nil
		}
		return follow(&s.target, s.Console, s.conn, s.events, lost, func() bool { return true })
	case s.ephemeral:
		if _, terminal := s.Err.(cli.Screen); terminal {
			fmt.Fprintln(s.Err, "holding the ephemeral znode; press Ctrl-C to delete it and exit")
		}
		select {
		case <-s.Ctx.Done():
		case <-s.conn.Done():
			return s.conn.Err()
		}
	}
	return nil
}
