package datacmd

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/source"
	"quoll/internal/human"
)

// progressEvery is how often the progress line is redrawn. A quicker command shows none.
const progressEvery = 500 * time.Millisecond

// isTerminal reports whether a stream is a terminal. /dev/null is not.
func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// metered runs f, which must print nothing. If standard error is a terminal, it shows meanwhile
// what f has read and written.
func metered(c *cli.Console, doing string, m *source.Meter, f func() error) error {
	if !isTerminal(c.Err) {
		return f()
	}
	return showProgress(c.Err, doing, m, f)
}

const clearLine = "\r\x1b[K"

// overProgress writes whole lines to a stream that may be showing the progress line, which they
// replace.
type overProgress struct{ w io.Writer }

func (o overProgress) Write(line []byte) (int, error) {
	if !isTerminal(o.w) {
		return o.w.Write(line)
	}
	n, err := io.WriteString(o.w, clearLine+string(line))
	return max(n-len(clearLine), 0), err
}

func showProgress(w io.Writer, doing string, m *source.Meter, f func() error) error {
	done := make(chan error)
	go func() { done <- f() }()
	ticker := time.NewTicker(progressEvery)
	defer ticker.Stop()
	for began, drawn := time.Now(), false; ; drawn = true {
		select {
		case err := <-done:
			if drawn {
				fmt.Fprint(w, clearLine)
			}
			return err
		case <-ticker.C:
			fmt.Fprintf(w, "%s%s: %s read, %s written, %v", clearLine, doing,
				human.Bytes(m.Read.Load()), human.Bytes(m.Written.Load()), time.Since(began).Truncate(time.Second))
		}
	}
}
