package cli

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable is a path as people can read it: in quotes when it has characters that a terminal would not print.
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
