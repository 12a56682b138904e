package storage

import (
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"quoll/internal/flow"
	"quoll/log"
)

// A scrub is slow, so that it never competes with the log for the disk. Its interval varies, so that
// servers that started together do not scrub together.
const (
	scrubInterval       = 24 * time.Hour
	scrubJitter         = 2 * time.Hour // either way
	scrubBytesPerSecond = 4 << 20
)

// Suspects are read at full speed, because a learner may be waiting. Every broken transfer makes one,
// so a pause of suspectPause, plus pausePerWork times the time taken, follows.
const suspectPause = time.Second

// scrubber rereads the log and the snapshots, and raises the alarm for a file that is corrupt,
// unreadable or missing.
type scrubber struct {
	log      *log.Log
	opts     *Options
	suspects chan struct{} // a reader has had trouble with a file
	early    chan struct{} // a suspect was corrupt; bad blocks seldom come alone
	corrupt  atomic.Int64  // files that awaited repair at the last Tick
	deleted  atomic.Bool   // a file was found missing since then
}

func (s *scrubber) init(l *log.Log, opts *Options) {
	s.log, s.opts = l, opts
	s.suspects, s.early = make(chan struct{}, 1), make(chan struct{}, 1)
}

// scrubDaily rereads the files that a restart needs. Startup has just read them.
func (s *scrubber) scrubDaily(ctx context.Context) {
	check := s.check(func(bytes int) error { return sleep(ctx, time.Duration(bytes)*time.Second/scrubBytesPerSecond) })
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.early: // a suspect was corrupt, so others may be
		case <-time.After(scrubInterval - scrubJitter + rand.N(2*scrubJitter)):
			// The regular scrub is due.
		}
		began := time.Now()
		if s.log.Scrub(check) == nil {
			s.opts.Logger.Info("log and snapshots reread", "took", time.Since(began), "corrupt", s.log.Health().Corrupt)
		}
	}
}

// checkSuspects rereads the files with which a reader had trouble.
func (s *scrubber) checkSuspects(ctx context.Context) {
	check := s.check(func(int) error { return context.Cause(ctx) })
	alarm := check.Corrupt
	check.Corrupt = func(path string, err error) {
		alarm(path, err)
		flow.Signal(s.early)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.suspects: // check them below
		}
		began := time.Now()
		if s.log.CheckSuspects(check) != nil || sleep(ctx, suspectPause+pausePerWork*time.Since(began)) != nil {
			return
		}
	}
}

func (s *scrubber) check(pace func(bytes int) error) log.Check {
	return log.Check{
		Pace: pace,
		Corrupt: func(path string, err error) {
			s.opts.Metrics.BadChecksums.Add(1)
			if errors.Is(err, fs.ErrNotExist) {
				s.deleted.Store(true)
			}
			s.opts.Logger.Error("corrupt file: this server replaces it with a snapshot from memory; "+
				"do not restart it until it has; check the disk, and "+stopFirst, "file", path, "err", err)
		},
		Unreadable: func(path string, err error) {
			s.opts.Metrics.ScrubErrors.Add(1)
			s.opts.Logger.Error("cannot reread a file that a restart may need; check the disk", "file", path, "err", err)
		},
	}
}

// sleep waits for d, or fails when ctx ends.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
