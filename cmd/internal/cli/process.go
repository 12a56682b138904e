package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// endings are the signals that end a command in good order. One that the parent process has switched off stays
// so, as in a JVM: nohup and background jobs of scripts rely on it.
func endings() []os.Signal {
	signals := []os.Signal{syscall.SIGTERM}
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGHUP} {
		if !signal.Ignored(s) {
			signals = append(signals, s)
		}
	}
	return signals
}

// Main runs the command line of this process and exits with its exit code.
func Main(run func(args []string, c *Console) int) {
	ctx, stop := signal.NotifyContext(context.Background(), endings()...)
	code := run(os.Args[1:], &Console{Ctx: ctx, In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
	stop()
	os.Exit(code)
}
