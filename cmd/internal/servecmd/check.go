package servecmd

import (
	"errors"
	"log/slog"
	"os/user"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/preflight"
)

// check is serve --check. It names the user, because permissions depend on who runs it.
func (s *serveCmd) check(c *cli.Console, cfg quoll.Config, logger *slog.Logger) error {
	err := errors.Join(preflight.Settings(cfg, logger), preflight.Directories(cfg, logger))
	if err == nil {
		err = preflight.Data(cfg, logger)
	}
	err = errors.Join(err, preflight.Address(c.Ctx, cfg, c.Network, logger))
	if err != nil {
		return reportConfigErrors(c, err)
	}
	who := "this user"
	if u, err := user.Current(); err == nil {
		who = "the user " + u.Username
	}
	return c.Printf("%s is valid, and %s can use the files that it names\n", s.Config, who)
}
