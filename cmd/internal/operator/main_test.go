package operator

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/app"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/servecmd"
)

func TestMain(m *testing.M) {
	// The runtime creates its signal channels on first use, which must not happen in a bubble.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGUSR1)
	// With these set, the commands leave the garbage collector of the shared process alone.
	_ = os.Setenv("GOGC", "400")
	_ = os.Setenv("GOMEMLIMIT", "off")
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}

// runQuoll runs a command line on a host and returns its exit code.
func runQuoll(ctx context.Context, h *host, args []string, out io.Writer) int {
	c := &cli.Console{Ctx: ctx, In: strings.NewReader(""), Out: out, Err: out, Network: h}
	if args[0] != "serve" {
		return app.Run(args, c)
	}
	// Building the parser for all commands would take half the time of a run, so the command that
	// is used most is parsed with its own group only.
	parsed, err := kong.Must(&servecmd.Commands{}, kong.Bind(c)).Parse(args)
	if err == nil {
		err = parsed.Run()
	}
	if err != nil {
		fmt.Fprintln(out, "quoll:", cli.Plain(err))
		return cli.ExitFailure
	}
	return 0
}
