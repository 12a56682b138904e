package znodecmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"unicode/utf8"

	"golang.org/x/term"

	"quoll/cmd/internal/cli"
)

const (
	keyInterrupt = 0x03 // Ctrl-C, which term.Terminal takes for the end of input
	keyDiscard   = 0x07 // what term.Terminal gets in its place

	// maxTyped is the length at which term.Terminal silently drops further characters.
	maxTyped = 4096
)

// editor is a lineSource with editing, history and completion. It keeps the terminal in raw mode,
// so Ctrl-C is a key that interrupts the running verb, and not a signal that ends the shell.
type editor struct {
	*term.Terminal
	session *session
	screen  *os.File
	keys    chan byte
	running atomic.Pointer[context.CancelFunc] // nil at the prompt
	prompt  string
	close   func()
}

// openEditor takes over the session's terminal until close is called.
func openEditor(s *session) (*editor, error) {
	keyboard, screen := s.In.(*os.File), s.Out.(*os.File)
	before, err := term.MakeRaw(int(keyboard.Fd()))
	if err != nil {
		return nil, fmt.Errorf("set up the terminal: %w", err)
	}
	e := &editor{session: s, screen: screen, keys: make(chan byte, 1<<16)}
	e.Terminal = term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{e, screen}, "")
	errs := s.Err
	s.Out = cli.Screen{Terminal: e.Terminal}
	if _, shared := errs.(cli.Screen); shared {
		s.Err = s.Out
	}
	e.History, e.AutoCompleteCallback = openHistory(s.Err), e.key
	e.close = func() {
		_ = term.Restore(int(keyboard.Fd()), before) // fails only if the terminal is gone
		s.Out, s.Err = screen, errs
	}
	go e.readKeys(keyboard) // until the process exits
	return e, nil
}

func (e *editor) readKeys(keyboard io.Reader) {
	defer close(e.keys)
	for buffer := make([]byte, 1024); ; {
		n, err := keyboard.Read(buffer)
		for _, key := range buffer[:n] {
			switch cancel := e.running.Load(); {
			case key != keyInterrupt:
				e.keys <- key
			case cancel == nil:
				e.keys <- keyDiscard
			default:
				e.discardTypeahead()
				(*cancel)()
			}
		}
		if err != nil {
			return
		}
	}
}

// discardTypeahead drops the keys that wait, such as the rest of a pasted script.
func (e *editor) discardTypeahead() {
	for {
		select {
		case <-e.keys:
		default:
			return
		}
	}
}

// Read gives term.Terminal one byte at a time, so that it holds back no typeahead.
func (e *editor) Read(p []byte) (int, error) {
	key, ok := <-e.keys
	if !ok {
		return 0, io.EOF
	}
	return copy(p, []byte{key}), nil
}

func (e *editor) interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	e.running.Store(&cancel)
	return ctx, func() {
		e.running.Store(nil)
		cancel()
	}
}

func (e *editor) readLine(prompt string) (string, error) {
	if width, height, err := term.GetSize(int(e.screen.Fd())); err == nil && width > 0 {
		_ = e.SetSize(width, height) // ReadLine reports a terminal that is gone
	}
	e.prompt = prompt
	e.SetPrompt(prompt)
	line, err := e.ReadLine()
	switch {
	case err != nil:
		fmt.Fprint(e.screen, "\r\n")
	case utf8.RuneCountInString(line) >= maxTyped:
		fmt.Fprintf(e, "not run: a typed line must be shorter than %d characters; pipe longer ones to standard input\n", maxTyped)
		return "", nil
	}
	return line, err
}

// key handles the keys that term.Terminal does not know.
func (e *editor) key(line string, cursor int, key rune) (newLine string, newCursor int, handled bool) {
	switch key {
	case keyDiscard:
		fmt.Fprintln(e.session.Out, e.prompt+line+"^C")
		return "", 0, true
	case '\t':
		newLine, newCursor, choices := e.session.complete(line, cursor)
		if choices != "" {
			fmt.Fprintf(e.session.Out, "%s%s\n%s\n", e.prompt, line, choices)
		}
		return newLine, newCursor, true
	default:
		return "", 0, false
	}
}
