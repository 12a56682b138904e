package servecmd

import (
	"io"
	"os"
	"os/signal"
	"runtime/pprof"
	"syscall"

	"quoll/cmd/internal/cli"
)

// outlive makes a command that runs servers independent of who reads what it prints, and opens their log. SIGQUIT
// prints all goroutines and lets the servers go on, as a JVM prints its threads; SIGUSR1 changes the log's level. The
// caller ends it when the servers have ended.
func outlive(c *cli.Console, l logging) (servers *serverLog, end func()) {
	signal.Ignore(syscall.SIGPIPE) // or a write to a reader that is gone would end the process
	output, log := c.Err, newLogOutput(c.Err, l.handler(c.Err, nil))
	c.Err, servers = log, l.open(log)
	quit, level, ended := make(chan os.Signal, 1), make(chan os.Signal, 1), make(chan struct{})
	signal.Notify(quit, syscall.SIGQUIT)
	signal.Notify(level, syscall.SIGUSR1)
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
