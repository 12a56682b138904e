package znodecmd

import (
	"bufio"
	"strings"
	"testing"
)

// Whatever surrounds it, Ctrl-C is a key of its own.
func FuzzKeys(f *testing.F) {
	f.Add("한\x1b[A\x1b\x03\x1b[1;\x03" + pasteStart + "\t\x03")
	f.Fuzz(func(t *testing.T, input string) {
		in, left := keyReader{in: bufio.NewReader(strings.NewReader(input))}, strings.Count(input, "\x03")
		for key, err := in.next(); err == nil; key, err = in.next() {
			if key == "\x03" {
				left--
			}
		}
		if left != 0 {
			t.Errorf("%d interrupts were lost", left)
		}
	})
}
