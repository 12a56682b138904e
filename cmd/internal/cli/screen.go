package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"unicode"
	"unicode/utf8"
)

// Screen writes to a terminal without letting the text control it. Control characters other than
// tabs and line endings, bidirectional controls and invalid UTF-8 are shown as escapes. JSON stays
// valid. Each Write must hold whole characters.
type Screen struct{ Terminal io.Writer }

// Inert returns a Screen if w is a terminal, and otherwise w, which then receives exact bytes.
func Inert(w io.Writer) io.Writer {
	if f, ok := w.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
			return Screen{f}
		}
	}
	return w
}

// Write implements io.Writer.
func (s Screen) Write(text []byte) (int, error) {
	shown := make([]byte, 0, len(text))
	for rest := text; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		switch {
		case r == '\n', r == '\t', bytes.HasPrefix(rest, []byte("\r\n")):
			shown = append(shown, rest[0])
		case r < ' ', r == utf8.RuneError && size == 1:
			shown = fmt.Appendf(shown, `\x%02x`, rest[0])
		case unicode.In(r, unicode.Cc, unicode.Bidi_Control):
			shown = fmt.Appendf(shown, `\u%04x`, r)
		default:
			shown = append(shown, rest[:size]...)
		}
		rest = rest[size:]
	}
	if _, err := s.Terminal.Write(shown); err != nil {
		return 0, err
	}
	return len(text), nil
}
