package testcmd

import (
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/null"
)

// nullCmd runs a server that replies at once without doing any work. quoll compare uses it to
// measure the load generator.
type nullCmd struct {
	Address string `default:"127.0.0.1:0" help:"Address to listen on; it is printed at startup."`
	Size    int    `default:"100" help:"Data size of every znode, in bytes."`
}

// Run performs the command.
func (n *nullCmd) Run(c *cli.Console) error { return null.Run(c.Ctx, n.Address, n.Size, c.In, c.Out) }
