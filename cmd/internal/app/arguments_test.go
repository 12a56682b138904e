package app

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// What people type by habit means what they mean.
func TestArrange(t *testing.T) {
	for line, want := range map[string]string{
		"--version":                   "version",
		"help":                        "--help",
		"help ls":                     "ls --help",
		"-server a:1 ls /":            "ls --server a:1 /",
		"-server=a:1 ls /":            "ls --server=a:1 /",
		"--server a:1 -o json get /x": "get --server a:1 -o json /x",
		"ls -server a:1":              "ls --server a:1",
		"set /a -- -server":           "set /a -- -server",
		"delete --version 3 /a":       "delete --version 3 /a",
		"--server a:1":                "--server a:1",
		"--help":                      "--help",
	} {
		require.Equal(t, want, strings.Join(arrange(strings.Fields(line)), " "), line)
	}
	require.Empty(t, arrange(nil))
}
