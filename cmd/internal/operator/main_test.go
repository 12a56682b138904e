package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"reflect"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/app"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/cmd/internal/datacmd"
	"quoll/cmd/internal/opscmd"
	"quoll/cmd/internal/servecmd"
	"quoll/internal/platform"
)

func TestMain(m *testing.M) {
	// The runtime creates its signal channels on first use, which must not happen in a bubble.
	signal.Notify(make(chan os.Signal, 1), platform.SIGUSR1)
	// With these set, the commands leave the garbage collector of the shared process alone.
	_ = os.Setenv("GOGC", "400")
	_ = os.Setenv("GOMEMLIMIT", "off")
	debug.SetGCPercent(400)
	clitest.UnsetClientDefaults()
	os.Exit(m.Run())
}

// runQuoll runs a command line on a host and returns its exit code.
func runQuoll(ctx context.Context, h *host, args []string, out io.Writer) int {
	c := &cli.Console{Ctx: ctx, In: strings.NewReader(""), Out: out, Err: out, Network: h}
	if !h.lab.quickParser {
		return app.Run(args, c)
	}
	parsed, err := kong.Must(command(args[0]), kong.Bind(c)).Parse(args[1:])
	require.NoError(h.lab.t, err)
	err = parsed.Run()
	if code, ok := errors.AsType[cli.ExitCode](err); ok || err == nil {
		return int(code)
	}
	fmt.Fprintln(out, "quoll:", cli.Plain(err))
	return cli.ExitFailure
}

// command returns the grammar of one command.
func command(name string) any {
	var groups struct {
		Serve servecmd.Commands
		Data  datacmd.Commands
		Ops   opscmd.Commands
	}
	for _, group := range reflect.ValueOf(&groups).Elem().Fields() {
		if c := group.FieldByNameFunc(func(field string) bool { return strings.EqualFold(field, name) }); c.IsValid() {
			return c.Addr().Interface()
		}
	}
	panic("no command " + name)
}
