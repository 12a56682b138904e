package clitest

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/transport"
)

// Result is the exit code and output of a command.
type Result struct {
	Code     int
	Out, Err string
}

// Invoke runs a command line with the given standard input.
func Invoke(t *testing.T, stdin string, args ...string) Result {
	return InvokeOn(t, nil, stdin, args...)
}

// InvokeOn is Invoke on another network than TCP, such as an in-memory one in a synctest bubble.
func InvokeOn(t *testing.T, network transport.Network, stdin string, args ...string) Result {
	var out, errs bytes.Buffer
	c := &cli.Console{Ctx: t.Context(), In: strings.NewReader(stdin), Out: &out, Err: &errs, Network: network}
	code := Run(args, c)
	return Result{code, out.String(), errs.String()}
}

// SignalWriter sends each write to the channel.
type SignalWriter chan string

// Write implements io.Writer.
func (w SignalWriter) Write(b []byte) (int, error) {
	w <- string(b)
	return len(b), nil
}

// Shell runs client commands against one server.
type Shell struct {
	T      *testing.T
	Server string
}

// Run runs a command line, split at spaces, with --server added.
func (s *Shell) Run(line string) Result {
	words := strings.Fields(line)
	return Invoke(s.T, "", append([]string{words[0], "--server=" + s.Server}, words[1:]...)...)
}

// Must is like Run but requires success, and returns the standard output.
func (s *Shell) Must(line string) string {
	s.T.Helper()
	r := s.Run(line)
	require.Zero(s.T, r.Code, "%s: %s", line, r.Err)
	return r.Out
}

// Run is app.Run. Main sets it: package app imports every command package, so their tests cannot import it from here.
var Run func(args []string, c *cli.Console) int

// Main is the TestMain of a command package; run is app.Run. The test binary doubles as the quoll binary for
// StartProcess.
func Main(m *testing.M, run func(args []string, c *cli.Console) int) {
	Run = run
	if os.Getenv(AsCommand) != "" {
		cli.Main(run)
	}
	UnsetClientDefaults()
	_ = os.Setenv("QUOLL_RESTORE_PASSWORD", "example") // so that no test writes to the home directory
	os.Exit(m.Run())
}

// UnsetClientDefaults removes the user's defaults for client flags from the environment, so that no
// test uses their servers or credentials.
func UnsetClientDefaults() {
	for _, name := range []string{
		"QUOLL_SERVER", "QUOLL_AUTH", "QUOLL_CLIENT_CONFIGURATION", "QUOLL_HISTORY", "QUOLL_JVM_FLAGS",
		"QUOLL_TLS_CA", "QUOLL_TLS_CERT", "QUOLL_TLS_KEY",
	} {
		_ = os.Unsetenv(name) // the name is valid
	}
}
