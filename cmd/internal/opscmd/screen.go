package opscmd

import (
	"context"
	"fmt"
	"os"
	"strings"

	"golang.org/x/term"

	"quoll/cmd/internal/cli"
)

// screen is a full-screen terminal display. The terminal's previous content returns when the
// command ends.
type screen struct {
	out    *os.File
	before *term.State // nil if standard input is not a terminal
	in     *os.File
}

// Control sequences that all current terminals support.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l" // switch to the alternate screen and hide the cursor
	leaveScreen = "\x1b[?25h\x1b[?1049l"
	topLeft     = "\x1b[H"
	endLine     = "\x1b[K\r\n" // clear the rest of the line
	clearBelow  = "\x1b[J"
)

// openScreen takes over the terminal until leave is called; ok is false if the output is not a
// terminal. The context is canceled when the user presses q or Ctrl-C.
func openScreen(c *cli.Console) (s *screen, ctx context.Context, leave func(), ok bool) {
	out, isFile := c.Out.(*os.File)
	if !isFile || !term.IsTerminal(int(out.Fd())) {
		return nil, nil, nil, false
	}
	s = &screen{out: out}
	ctx, stop := context.WithCancel(c.Ctx)
	if in, isFile := c.In.(*os.File); isFile && term.IsTerminal(int(in.Fd())) {
		if before, err := term.MakeRaw(int(in.Fd())); err == nil { // otherwise Ctrl-C still works as a signal
			s.in, s.before = in, before
			go awaitKey(in, stop)
		}
	}
	_, _ = fmt.Fprint(out, enterScreen) // if the terminal is gone, SIGHUP ends the command
	return s, ctx, func() {
		stop()
		_, _ = fmt.Fprint(out, leaveScreen)
		if s.before != nil {
			_ = term.Restore(int(s.in.Fd()), s.before)
		}
	}, true
}

// awaitKey calls stop when the user presses a quit key or the input is closed. Otherwise it blocks
// until the process exits.
func awaitKey(in *os.File, stop func()) {
	defer stop()
	const ctrlC, ctrlD = 3, 4
	for b := make([]byte, 1); ; {
		if _, err := in.Read(b); err != nil {
			return
		}
		switch b[0] {
		case 'q', 'Q', ctrlC, ctrlD:
			return
		}
	}
}

// size returns the number of lines and columns.
func (s *screen) size() (lines, columns int) {
	columns, lines, err := term.GetSize(int(s.out.Fd()))
	if err != nil || lines <= 0 || columns <= 0 {
		return 24, 80
	}
	return lines, columns
}

// show replaces what the screen shows. What does not fit is cut off.
func (s *screen) show(text string) error {
	height, width := s.size()
	page := []string{}
	for line := range strings.Lines(text) {
		if len(page) == height-1 {
			break
		}
		runes := []rune(strings.TrimSuffix(line, "\n"))
		page = append(page, string(runes[:min(len(runes), width)]))
	}
	_, err := fmt.Fprint(s.out, topLeft+strings.Join(page, endLine)+endLine+clearBelow)
	return err
}
