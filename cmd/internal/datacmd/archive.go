package datacmd

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/internal/data/source"
	"quoll/log/vfs"
)

// archiveCmd continuously copies a server's log.
type archiveCmd struct {
	LogDir string        `type:"path" placeholder:"DIR" help:"The server's dataLogDir, if it cannot be found automatically."`
	Every  time.Duration `default:"1s" help:"How often to copy new txns."`
	Once   bool          `help:"Copy what is new and exit."`
	Dir    string        `arg:"" type:"path" name:"dir" help:"The zoo.cfg or data directory of a server, which may be running."`
	To     string        `arg:"" type:"path" name:"to" help:"The archive directory."`
	successFlags
	cli.Properties
}

// Validate is called by the command-line parser.
func (a *archiveCmd) Validate() error {
	switch {
	case a.Every <= 0:
		return fmt.Errorf("--every %v: expected a positive duration", a.Every)
	case a.To == source.Stdio:
		return errors.New("an archive is a directory and cannot go to standard output; quoll backup can")
	}
	return nil
}

// Run performs the command. It keeps trying after an error, because a full disk or a missing mount
// may be fixed by the next round.
func (a *archiveCmd) Run(c *cli.Console) error {
	keepPrivate()
	to := filepath.ToSlash(filepath.Clean(a.To))
	success := a.openSuccessFile("archive", to)
	from, err := source.Locate(a.Dir, a.LogDir)
	if err != nil {
		return err
	}
	err = source.CheckArchive(to)
	if err != nil {
		return err
	}
	if holds(from, to) {
		return fmt.Errorf("%s is a data directory: the archive needs a directory of its own", a.To)
	}
	reportOrigin(c, from)
	meter := &source.Meter{}
	from.FS = meter.FS(c.Ctx, vfs.OS())
	archive := datadir.Archive{From: from.Place, FS: from.FS, Dir: to}
	for failure := ""; ; {
		var p datadir.Progress
		began := time.Now()
		err = metered(c, "archiving", meter, func() (cerr error) { p, cerr = archive.Copy(c.Ctx); return cerr })
		if c.Ctx.Err() != nil && !a.Once {
			return nil
		}
		if err == nil {
			err = success.record(began)
		}
		if p.Began != "" && p.Began != layout.NextRun(to, nil) {
			fmt.Fprintf(c.Err, "quoll: the server's log does not continue the previous run, so %s starts a new one; "+
				"moments between the two may be missing: quoll inspect %s lists the gaps\n", path.Base(p.Began), datadir.Quoted(a.To))
		}
		switch {
		case err == nil && (p.Began != "" || failure != "" || a.Once):
			failure = ""
			err = c.Printf("%s archived up to zxid %v in %s\n", timeText(time.Now()), p.Zxid, archive.Run())
			if err != nil || a.Once {
				return err
			}
		case a.Once:
			return err
		case err != nil && err.Error() != failure:
			failure = err.Error()
			fmt.Fprintf(c.Err, "quoll: %s; trying again every %v\n", cli.Plain(err), a.Every)
		}
		select {
		case <-c.Ctx.Done():
			return nil
		case <-time.After(a.Every):
		}
	}
}

// holds reports whether dir is one of a server's directories.
func holds(l source.Location, dir string) bool {
	return l.Dir != "" && (layout.Same(vfs.OS(), l.Dir, dir) || layout.Same(vfs.OS(), l.LogDir, dir))
}
