package server

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"runtime/pprof"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	watchdogInterval = time.Second
	stuckAfter       = 30 * time.Second
	maxStackBytes    = 32 << 10 // with its escapes, the log line stays below the 48 KiB at which journald splits it

	stuckAdvice = "the event loop is stuck: this server accepts no writes or sessions. A restart is safe if the other " +
		"servers have a quorum, or if this one's files are intact; otherwise its memory may hold the only copy of the data"
)

// watchdog reports an event loop that makes no progress. It takes no lock, and never ends the
// process.
//
// It counts its own wake-ups instead of reading a clock. A pause of the process therefore counts as
// one interval, and whatever starves the loop of processor time slows the count too.
type watchdog struct {
	idle atomic.Int32 // wake-ups since the loop's last progress
}

// reset records that the loop has made progress.
func (w *watchdog) reset() { w.idle.Store(0) }

// stuck reports whether the loop has made no progress for stuckAfter. The first wake-up may follow
// the last progress at once, so it does not count.
func (w *watchdog) stuck() bool { return time.Duration(w.idle.Load()-1)*watchdogInterval >= stuckAfter }

// run logs when the loop gets stuck and when it runs again, until ctx ends.
func (w *watchdog) run(ctx context.Context, logger *slog.Logger, awaitsExit func() bool) {
	timer := time.NewTimer(watchdogInterval)
	defer timer.Stop()
	for reported := false; ; timer.Reset(watchdogInterval) {
		select {
		case <-ctx.Done():
			return
		case <-timer.C: // check the loop
		}
		if awaitsExit() {
			continue // the server waits on purpose, and has logged why it must not be restarted
		}

		w.idle.Add(1)
		stuck := w.stuck()
		if stuck && !reported {
			logger.Error(stuckAdvice, "seconds", stuckAfter.Seconds(), "stacks", shortenStacks(goroutineProfile()))
		}
		if !stuck && reported {
			logger.Info("the event loop runs again")
		}
		reported = stuck
	}
}

// goroutineProfile lists each distinct stack once, the most common first, with empty lines between
// them.
func goroutineProfile() string {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder never fails
	_, stacks, _ := strings.Cut(profile.String(), "\n")
	return stacks
}

// shortenStacks fits a goroutineProfile into maxStackBytes. The event loop comes first, then the
// rarest stacks, because few goroutines cause a deadlock and many queue behind it.
func shortenStacks(profile string) string {
	addresses := regexp.MustCompile(`@( 0x[0-9a-f]+)+|#\t0x[0-9a-f]+\t|\+0x[0-9a-f]+\t*`)
	var loop, others []string
	for _, stack := range slices.Backward(strings.Split(strings.TrimSpace(profile), "\n\n")) {
		stack = addresses.ReplaceAllString(stack, " ")
		if strings.Contains(stack, ".(*Server).loop ") || strings.Contains(stack, ".(*Server).requestTurn ") {
			loop = append(loop, stack)
		} else {
			others = append(others, stack)
		}
	}

	text := strings.Join(append(loop, others...), "\n\n")
	if len(text) > maxStackBytes {
		return fmt.Sprintf("%s\n(%d more bytes)", text[:maxStackBytes], len(text)-maxStackBytes)
	}
	return text
}
