package servecmd

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync/atomic"
	"time"
)

const (
	logQueue    = 1024            // lines that wait for the reader of the log
	logBytes    = 4 << 20         // more than that of them, and no further one waits
	logPatience = 2 * time.Second // for that reader, at the end of the process
)

// logOutput is where commands that run servers write their log. A goroutine hands the lines on, so that no
// server ever waits for the reader of its log, which may be slow, stand still or be gone. What the reader does
// not take is dropped, and the next line that it takes says how much that was.
type logOutput struct {
	to      io.Writer
	notes   slog.Handler // writes to the same place
	lines   chan logLine
	waiting atomic.Int64 // bytes of them
	dropped atomic.Int64 // lines
	closed  chan struct{}
}

// logLine is a line, or a mark: written is closed when all lines before it are.
type logLine struct {
	text    []byte
	written chan<- struct{}
}

func newLogOutput(to io.Writer, notes slog.Handler) *logOutput {
	o := &logOutput{
		to: to, notes: notes,
		lines: make(chan logLine, logQueue), closed: make(chan struct{}),
	}
	go o.run()
	return o
}

// Write takes one line or more. It never waits and never fails.
func (o *logOutput) Write(text []byte) (int, error) {
	if o.waiting.Load() > logBytes {
		o.dropped.Add(1)
		return len(text), nil
	}
	select {
	case o.lines <- logLine{text: bytes.Clone(text)}:
		o.waiting.Add(int64(len(text)))
	default:
		o.dropped.Add(1)
	}
	return len(text), nil
}

func (o *logOutput) run() {
	for {
		select {
		case line := <-o.lines:
			if line.written != nil {
				close(line.written)
				continue
			}
			if !o.hand(line.text) {
				o.dropped.Add(1)
			}
			o.waiting.Add(-int64(len(line.text)))
		case <-o.closed:
			return
		}
	}
}

// hand gives a line to the reader, behind a note of those that were dropped before it.
func (o *logOutput) hand(text []byte) bool {
	if n := o.dropped.Load(); n > 0 {
		note := slog.NewRecord(time.Now(), slog.LevelWarn, "log lines were dropped, nobody read them", 0)
		note.Add("lines", n)
		if o.notes.Handle(context.Background(), note) != nil {
			return false
		}
		o.dropped.Add(-n)
	}
	_, err := o.to.Write(text)
	return err == nil
}

// close hands on what was written before it. It reports false when the reader does not take it in time;
// writing there again would wait for ever.
func (o *logOutput) close() bool {
	defer close(o.closed)
	written := make(chan struct{})
	patience := time.After(logPatience)
	select {
	case o.lines <- logLine{written: written}:
	case <-patience:
		return false
	}
	select {
	case <-written:
		return true
	case <-patience:
		return false
	}
}
