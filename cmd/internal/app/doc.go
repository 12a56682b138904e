// Package app assembles the command packages into the quoll command line. Run executes a command
// line in the calling process, so tests drive the same code that the binary ships.
package app
