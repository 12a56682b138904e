package human

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escape returns text that cannot control a terminal. Control characters other than tabs and line
// endings, bidirectional controls and invalid UTF-8 become escapes.
func Escape(text []byte) []byte {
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
	return shown
}

// Printable returns text, quoted if it contains unprintable characters or invalid UTF-8.
func Printable(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return text
	}
	return strconv.Quote(text)
}
