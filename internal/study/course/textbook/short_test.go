package textbook

import (
	"flag"
	"testing"
)

// Grading compiles a second program, so -short skips it. Students do not receive this file.
func TestMain(m *testing.M) {
	flag.Parse()
	if !testing.Short() {
		m.Run()
	}
}
