package testcmd

import (
	"quoll/cmd/internal/bench/compare"
	"quoll/cmd/internal/cli"
)

// interceptCmd runs a server whose fsyncs quoll compare can delay.
type interceptCmd struct {
	Command []string `arg:"" allowempty:"" passthrough:"" help:"The server's command line."`
}

// Run performs the command.
func (i *interceptCmd) Run(*cli.Console) error { return compare.ExecIntercepted(i.Command) }
