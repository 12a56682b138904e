package cli

import (
	"strconv"

	"quoll/internal/human"
)

// Printable returns path, quoted if it contains unprintable characters.
func Printable(path string) string { return human.Printable(path) }

// ServerCount spells out a number of servers.
func ServerCount(n int) string {
	if n == 1 {
		return "one server"
	}
	return strconv.Itoa(n) + " servers"
}
