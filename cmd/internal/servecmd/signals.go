package servecmd

import (
	"context"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/pprof"
	"sync"
	"syscall"
	"time"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/internal/platform"
)

// outlive opens the log of a command that runs servers and makes the process independent of
// whatever reads its output. SIGQUIT dumps all goroutines without exiting, like a JVM's thread
// dump, and SIGUSR1 toggles the log level. The caller calls end after the servers have stopped.
func outlive(c *cli.Console, l logging) (servers *serverLog, end func()) {
	signal.Ignore(syscall.SIGPIPE) // otherwise writing to a closed pipe would kill the process
	output, log := c.Err, newLogOutput(c.Err, l.handler(c.Err, nil))
	c.Err, servers = log, l.open(log)
	quit := make(chan os.Signal, 1)
	level := make(chan os.Signal, 1)
	ended := make(chan struct{})
	signal.Notify(quit, syscall.SIGQUIT)
	signal.Notify(level, platform.SIGUSR1)
	go func() {
		for {
			select {
			case <-quit:
				_ = pprof.Lookup("goroutine").WriteTo(log, 2) // never fails: log does not
			case <-level:
				servers.toggle("SIGUSR1")
			case <-ended:
				return
			}
		}
	}()
	return servers, func() {
		signal.Stop(quit)
		signal.Stop(level)
		close(ended)
		c.Err = output
		if !log.close() {
			c.Err = io.Discard
		}
	}
}

// duplicateSignalTime is how long after the first signal another one counts as the same. Wrappers
// such as timeout(1) signal both their child and its process group.
const duplicateSignalTime = 20 * time.Millisecond

// abortOnSignal makes a further signal end the drain of servers that are shutting down, until end
// is called. They still flush their logs.
func abortOnSignal(logger *slog.Logger, servers []*quoll.Server) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-time.After(duplicateSignalTime):
		case <-ctx.Done():
			return
		}

		signaled, stop := signal.NotifyContext(ctx, cli.StopSignals()...)
		defer stop()
		logger.Info("still shutting down; a second signal skips the drain")
		<-signaled.Done()
		if ctx.Err() != nil {
			return
		}

		logger.Info("stopping without a drain", "why", context.Cause(signaled))
		for _, s := range servers {
			_ = s.Shutdown(signaled) // a context that has ended skips the drain
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}
