package textfile

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// Advice ends the message of a syntax error that mixed encodings may have caused.
//
// UTF-8 that a shell's >> appends to a UTF-16 file is valid UTF-16: one line, mostly of CJK
// letters, without any ASCII. Decoding cannot reject it, so the syntax of each format must.
const Advice = "if the text looks garbled, UTF-8 was probably appended to a UTF-16 file: " +
	"save the file as UTF-8 and write that text again"

// ErrStrayLine is the error of CheckLine.
var ErrStrayLine = errors.New("unexpected line without any ASCII character; " + Advice)

// CheckLine rejects a line that has letters but no ASCII, and so no keyword, punctuation or comment
// marker. It is for formats that would otherwise skip a line that they do not understand.
func CheckLine(line string) error {
	hasASCII := strings.ContainsFunc(strings.TrimSpace(line), func(r rune) bool { return r <= unicode.MaxASCII })
	if !hasASCII && HasNonASCIILetter(line) {
		return ErrStrayLine
	}
	return nil
}

// Explain adds Advice to a syntax error if the offending text has letters outside ASCII.
func Explain(err error, text string) error {
	if err == nil || !HasNonASCIILetter(text) {
		return err
	}
	return fmt.Errorf("%w; %s", err, Advice)
}

// HasNonASCIILetter reports whether text has a letter outside ASCII.
func HasNonASCIILetter(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII && unicode.IsLetter(r) })
}

// CheckLastLine applies CheckLine to the last line of text that is not blank.
func CheckLastLine(text string) error {
	text = strings.TrimSpace(text)
	if err := CheckLine(text[strings.LastIndexAny(text, "\r\n")+1:]); err != nil {
		return fmt.Errorf("at the end of the file: %w", err)
	}
	return nil
}
