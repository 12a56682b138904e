// Package texttest encodes text as editors and shells do, for the tests of the parsers.
package texttest

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// UTF16 returns text in UTF-16 with a byte order mark, in both byte orders.
func UTF16(text string) []string { return Unmarked("\ufeff" + text) }

// Unmarked returns text in UTF-16 without a byte order mark, in both byte orders.
func Unmarked(text string) (files []string) {
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		var file []byte
		for _, unit := range utf16.Encode([]rune(text)) {
			file = order.AppendUint16(file, unit)
		}
		files = append(files, string(file))
	}
	return files
}

// Saved returns text in every supported encoding.
func Saved(text string) []string { return append(UTF16(text), text, "\ufeff"+text) }

// Appended returns UTF-16 files of text to which a shell's >> has added more in UTF-8, with an even
// and with an odd number of bytes. They lack a final newline, for which textfile would reject them
// before the format's syntax is checked.
func Appended(text, more string) (files []string) {
	more = strings.TrimRight(more, "\r\n")
	for _, file := range UTF16(text) {
		files = append(files, file+more, file+more+" ")
	}
	return files
}
