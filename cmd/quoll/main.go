package main

import (
	"quoll/cmd/internal/app"
	"quoll/cmd/internal/cli"
)

// The Makefile sets these with -ldflags -X; see cli.Version and cli.Revision.
var version, revision string

func main() {
	cli.Version, cli.Revision = version, revision
	cli.Main(app.Run)
}
