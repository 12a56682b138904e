package cli

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable returns path, quoted if it contains unprintable characters.
func Printable(path string) string {
	if utf8.ValidString(path) && !strings.ContainsFunc(path, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return path
	}
	return strconv.Quote(path)
}

// ServerCount spells out a number of servers.
func ServerCount(n int) string {
	if n == 1 {
		return "one server"
	}
	return strconv.Itoa(n) + " servers"
}
