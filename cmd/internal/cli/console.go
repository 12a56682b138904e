package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"quoll/transport"
	"quoll/transport/client"
)

// The exit codes.
const (
	ExitFailure = 1
	ExitUsage   = 2
)

// Console is what a command may touch of the world around it.
type Console struct {
	Ctx context.Context // ends when the user interrupts
	In  io.Reader
	Out io.Writer
	Err io.Writer

	// Network replaces TCP for the servers that the command runs and the connections that it opens.
	// It is nil except in tests.
	Network transport.Network

	Command string // the one that runs, as it is typed
}

// Dialer returns the value for client.Options.Dial.
func (c *Console) Dialer() client.DialFunc {
	if c.Network == nil {
		return nil
	}
	return c.Network.Dial
}

// Terminal reports whether a person reads the output.
func (c *Console) Terminal() bool {
	f, ok := c.Out.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

func (c *Console) Printf(format string, args ...any) error {
	_, err := fmt.Fprintf(c.Out, format, args...)
	return err
}

// ExitCode is the error of a command that has said all and ends with this code.
type ExitCode int

func (e ExitCode) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// Plain is an error without the name of the package that it comes from: whoever types commands knows none.
func Plain(err error) string {
	text := err.Error()
	for _, name := range []string{"quoll: ", "campaign: ", "client: ", "log: "} {
		text = strings.TrimPrefix(text, name)
	}
	return text
}
