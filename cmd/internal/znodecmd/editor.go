package znodecmd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"github.com/nyaosorg/go-readline-ny"
	"github.com/nyaosorg/go-readline-ny/keys"
	"golang.org/x/term"

	"quoll/cmd/internal/cli"
)

// maxTyped bounds the characters of a line. The editor redraws it for each, and counts columns in 16 bits.
const maxTyped = 4096

// searchKeys are the control keys that the history search handles itself.
var searchKeys = []string{keys.Enter, keys.Backspace, keys.CtrlH, keys.CtrlC, keys.CtrlG, keys.CtrlR, keys.CtrlS}

// editor is a lineSource with editing, history and completion. It keeps the terminal in raw mode,
// so Ctrl-C is a key that interrupts the running verb, and not a signal that ends the shell.
type editor struct {
	line    readline.Editor
	history *history
	session *session
	screen  *os.File
	keys    chan string
	running atomic.Pointer[context.CancelFunc] // nil at the prompt
	close   func()

	mu        sync.Mutex       // guards the screen and the rest; readLine holds it except while it waits for a key
	buffer    *readline.Buffer // the line being edited, or nil
	truncated bool             // it has lost characters beyond maxTyped
	searching bool             // in the history, after Ctrl-R
	pending   string           // the key that ended the search and has yet to take effect
}

// openEditor takes over the session's terminal until close is called.
func openEditor(s *session) (*editor, error) {
	keyboard, screen := s.In.(*os.File), s.Out.(*os.File)
	before, err := term.MakeRaw(int(keyboard.Fd()))
	if err != nil {
		return nil, fmt.Errorf("set up the terminal: %w", err)
	}
	e := &editor{session: s, screen: screen, keys: make(chan string, 1<<16)}
	errs := s.Err
	s.Out = cli.Screen{Terminal: e}
	if _, shared := errs.(cli.Screen); shared {
		s.Err = s.Out
	}
	e.history = openHistory(s.Err)
	e.line = readline.Editor{
		Tty: e, Writer: rawScreen{screen}, History: e.history,
		OnAfterRender: func(b *readline.Buffer, _ int) { e.buffer = b },
	}
	e.line.BindKey(keys.CtrlI, readline.AnonymousCommand(e.complete))
	e.line.BindKey(keys.CtrlR, readline.AnonymousCommand(func(ctx context.Context, b *readline.Buffer) readline.Result {
		e.searching = true
		defer func() { e.searching = false }()
		return readline.CmdISearchBackward.Call(ctx, b)
	}))
	e.line.BindKey(keys.CtrlC, readline.AnonymousCommand(func(ctx context.Context, b *readline.Buffer) readline.Result {
		readline.CmdEndOfLine.Call(ctx, b)
		fmt.Fprint(b.Out, "^C")
		return readline.INTR
	}))
	readline.EnableSurrogatePair(true) // show emoji rather than their code points
	fmt.Fprint(screen, pasteOn)
	e.close = func() {
		fmt.Fprint(screen, pasteOff)
		_ = term.Restore(int(keyboard.Fd()), before) // fails only if the terminal is gone
		s.Out, s.Err = screen, errs
	}
	go e.readKeys(keyboard) // until the process exits
	return e, nil
}

func (e *editor) readKeys(keyboard io.Reader) {
	defer close(e.keys)
	for in := (keyReader{in: bufio.NewReader(keyboard)}); ; {
		key, err := in.next()
		if err != nil {
			return
		}
		if cancel := e.running.Load(); key == keys.CtrlC && cancel != nil {
			e.discardTypeahead()
			(*cancel)()
		} else {
			e.keys <- key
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

// GetKey implements the editor's Tty. It skips unbound control keys, which would be inserted.
func (e *editor) GetKey() (string, error) {
	if key := e.pending; key != "" {
		e.pending = ""
		return key, nil
	}
	for {
		e.mu.Unlock()
		key, ok := <-e.keys
		e.mu.Lock()
		_, unbound := e.line.LookupCommand(key).(readline.SelfInserter)
		e.truncated = e.truncated && len(e.buffer.Buffer) > 0
		switch {
		case !ok:
			return "", io.EOF
		case e.searching && slices.Contains(searchKeys, key):
			return key, nil
		case e.searching && !unbound: // as in bash, an editing key takes the match and acts on it
			e.pending = key
			return keys.Enter, nil
		case unbound && key[0] < ' ' && !strings.HasPrefix(key, literal):
		case (unbound || key == keys.CtrlY) && len(e.buffer.Buffer) >= maxTyped:
			e.truncated = true
		default:
			return key, nil
		}
	}
}

// Size implements the editor's Tty.
func (e *editor) Size() (width, height int, err error) {
	width, height, _ = term.GetSize(int(e.screen.Fd())) // GetKey reports a terminal that is gone
	return cmp.Or(width, 80), height, nil
}

// IsOpen implements the editor's Tty. The terminal stays open between lines.
func (*editor) IsOpen() bool { return true }

// Open implements the editor's Tty.
func (*editor) Open(func(width, height int)) error { return nil }

// Close implements the editor's Tty.
func (*editor) Close() error { return nil }

// Write prints output, above the line being edited if there is one.
func (e *editor) Write(text []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.buffer == nil {
		return rawScreen{e.screen}.Write(text)
	}
	fmt.Fprintf(e.line.Out, "\r\x1b[K%s", text)
	e.buffer.RepaintAll()
	return len(text), e.line.Out.Flush()
}

// rawScreen writes lines to a terminal in raw mode.
type rawScreen struct{ io.Writer }

func (r rawScreen) Write(text []byte) (int, error) {
	_, err := r.Writer.Write(bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")))
	return len(text), err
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
	const minColumns = 20 // columns for the text, which scrolls sideways
	if width, _, _ := e.Size(); int(readline.GetStringWidth(prompt))+minColumns > width {
		prompt += "\n"
	}
	e.mu.Lock()
	e.line.PromptWriter = func(w io.Writer) (int, error) { return io.WriteString(w, prompt) }
	line, err := e.line.ReadLine(context.Background())
	tooLong := e.truncated || utf8.RuneCountInString(line) >= maxTyped
	e.buffer = nil
	e.mu.Unlock()
	switch {
	case errors.Is(err, readline.CtrlC):
		return "", nil
	case err != nil:
		return "", err
	case tooLong:
		fmt.Fprintf(e, "not run: a typed line must be shorter than %d characters; pipe longer ones to standard input\n", maxTyped)
		return "", nil
	case strings.ContainsRune(line, utf8.RuneError): // the editor works on characters, so the bytes are lost
		fmt.Fprintln(e, "not run: the line is not UTF-8; change the terminal's encoding, or pipe it to standard input")
		return "", nil
	}
	e.history.Add(line)
	return line, nil
}

// complete handles the Tab key. In quoted data it inserts a tab, since not every terminal marks a paste.
func (e *editor) complete(_ context.Context, b *readline.Buffer) readline.Result {
	before := b.SubString(0, b.Cursor)
	if words, _, _, open := shellWords(before); open != 0 && !strings.HasPrefix(words[len(words)-1], "/") {
		if len(b.Buffer) < maxTyped {
			b.InsertAndRepaint("\t")
		}
		return readline.CONTINUE
	}
	line, cursor, choices := e.session.complete(b.String(), len(before))
	if choices != "" {
		fmt.Fprintf(b.Out, "\n%s\n", choices)
		b.RepaintAll()
		return readline.CONTINUE
	}
	b.Cursor = len(b.Buffer)
	b.ReplaceAndRepaint(0, line)
	b.Cursor = readline.MojiCountInString(line[:cursor])
	b.RepaintAfterPrompt()
	return readline.CONTINUE
}
