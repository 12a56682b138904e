package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"quoll/transport"
	"quoll/transport/client"
)

// Exit codes other than 0.
const (
	ExitFailure = 1
	ExitUsage   = 2
)

// Console is a command's connection to the outside world.
type Console struct {
	Ctx context.Context // canceled when the user interrupts the command
	In  io.Reader
	Out io.Writer
	Err io.Writer

	// Network replaces TCP for the servers that the command runs and the connections that it opens.
	// It is nil except in tests.
	Network transport.Network

	Command    string // name of the running command
	JSONErrors bool   // the command was asked for JSON, so Report prints that too
}

// Dialer returns the value for client.Options.Dial.
func (c *Console) Dialer() client.DialFunc {
	if c.Network == nil {
		return nil
	}
	return c.Network.Dial
}

// Terminal reports whether standard output is a terminal.
func (c *Console) Terminal() bool {
	_, ok := Inert(c.Out).(Screen)
	return ok
}

// Printf writes to standard output. A terminal receives no control characters: see Screen.
func (c *Console) Printf(format string, args ...any) error {
	_, err := fmt.Fprintf(Inert(c.Out), format, args...)
	return err
}

// ExitCode is an error that ends a command with this exit code and no further message.
type ExitCode int

// Error implements error.
func (e ExitCode) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// Plain returns an error's message without the package prefix, which means nothing to a user.
func Plain(err error) string {
	text := err.Error()
	for _, name := range []string{"quoll: ", "campaign: ", "client: ", "log: "} {
		text = strings.TrimPrefix(text, name)
	}
	return text
}
