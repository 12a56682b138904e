package app

import (
	"fmt"
	"os"
	"slices"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/cli"
)

// noteIgnoredServer warns if a command is about to use the default server although QUOLL_SERVER
// names another. Obeying the variable would redirect scripts that check the local server.
func noteIgnoredServer(c *cli.Console, parsed *kong.Context) {
	named := os.Getenv("QUOLL_SERVER")
	if named == "" || named == cli.DefaultServer || !ignoresVariable(parsed) || namesServer(parsed) {
		return
	}
	fmt.Fprintf(c.Err,
		"quoll: %s ignores QUOLL_SERVER and uses %s; choose another with --server\n",
		c.Command, cli.DefaultServer)
}

// ignoresVariable reports whether the command has a default server that no variable overrides.
func ignoresVariable(parsed *kong.Context) bool {
	values := slices.Clone(parsed.Selected().Positional)
	for _, flag := range parsed.Flags() {
		values = append(values, flag.Value)
	}
	return slices.ContainsFunc(values, func(v *kong.Value) bool {
		return v.Default == cli.DefaultServer && len(v.Tag.Envs) == 0
	})
}

// namesServer reports whether the command line chooses a server, even if that is the default one.
func namesServer(parsed *kong.Context) bool {
	return slices.ContainsFunc(parsed.Path, func(given *kong.Path) bool {
		if given.Flag != nil {
			return slices.Contains([]string{"server", "servers", "config"}, given.Flag.Name)
		}
		return given.Positional != nil && given.Positional.Default == cli.DefaultServer
	})
}
