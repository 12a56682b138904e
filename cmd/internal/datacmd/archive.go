package datacmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/datadir"
)

// archiveCmd keeps copying the log of a server.
type archiveCmd struct {
	LogDir string        `type:"path" placeholder:"DIR" help:"The directory of the log, where dataLogDir names one."`
	Every  time.Duration `default:"1s" help:"How often to copy what is new."`
	Once   bool          `help:"Copy what is new and end."`
	Dir    string        `arg:"" type:"path" name:"dir" help:"The data directory of a server, which may be running."`
	To     string        `arg:"" type:"path" name:"to" help:"The directory of the archive."`
}

// Validate is called by the command line's parser.
func (a *archiveCmd) Validate() error {
	if a.Every <= 0 {
		return fmt.Errorf("--every %v: want a positive time", a.Every)
	}
	return nil
}

// Run performs the command. What went wrong in one round may go well in the next: a full disk, a file system that comes back.
func (a *archiveCmd) Run(c *cli.Console) error {
	keepPrivate()
	archive := datadir.Archive{From: place(a.Dir, a.LogDir), Dir: filepath.ToSlash(a.To)}
	failing := false
	for {
		p, err := archive.Copy(c.Ctx)
		switch {
		case c.Ctx.Err() != nil && errors.Is(err, context.Canceled):
			return nil
		case err != nil && a.Once:
			return err
		case err != nil && !failing:
			fmt.Fprintf(c.Err, "quoll: %s; trying again every %v\n", cli.Plain(err), a.Every)
		case err == nil && (p.Began != "" || failing || a.Once):
			if perr := c.Printf("%s archived up to zxid %v in %s\n", timeText(time.Now()), p.Zxid, archive.Run()); perr != nil {
				return perr
			}
		}
		if failing = err != nil; a.Once {
			return nil
		}
		select {
		case <-c.Ctx.Done():
			return nil
		case <-time.After(a.Every):
		}
	}
}
