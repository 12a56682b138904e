package datacmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/layout"
	"quoll/internal/data/source"
	"quoll/internal/data/startup"
	"quoll/internal/data/zkdata"
	"quoll/internal/textfile"
	"quoll/log"
	"quoll/log/datafiles"
	"quoll/log/vfs"
	"quoll/tree"
)

// importCmd converts ZooKeeper's data. It only reads the source.
type importCmd struct {
	Source string `arg:"" name:"zkdir" type:"path" help:"The zoo.cfg or dataDir of a stopped ZooKeeper 3.4 to 3.10, or one of its snapshot files; - reads a snapshot from standard input."`
	Dir    string `arg:"" optional:"" type:"path" help:"Quoll's zoo.cfg or data directory. It may be ZooKeeper's own, whose files stay unchanged."`

	LogDir       string `type:"path" placeholder:"DIR" help:"ZooKeeper's dataLogDir, if it has one and the source is not its zoo.cfg."`
	Aside        bool   `help:"Move Quoll data that the destination already holds into its quarantine directory."`
	DropSessions bool   `help:"Leave out sessions and their ephemerals. By default they are kept, and each client has a full session timeout to reconnect."`
	DryRun       bool   `help:"Read and check everything, but write nothing."`
	Force        bool   `help:"Continue although txns are missing or the tree does not match ZooKeeper's digest. This can lose data."`
	JSON         bool   `name:"json" help:"Print the report as JSON."`
	cli.Properties
}

// Validate is called by the command-line parser.
func (i *importCmd) Validate() error {
	if i.Dir == "" && !i.DryRun {
		return errors.New(`expected "<dir>", Quoll's zoo.cfg or data directory; only --dry-run needs none`)
	}
	return nil
}

// Run performs the command.
func (i *importCmd) Run(c *cli.Console) (err error) {
	var to source.Location
	if i.Dir != "" {
		to, err = source.Destination(i.Dir, "")
		if err != nil {
			return err
		}
	}
	meter := &source.Meter{}
	s, err := openSource(c, i.Source, source.Options{LogDir: i.LogDir, Meter: meter, ZooKeeper: true})
	if err != nil {
		return err
	}
	defer s.Close()
	from, ok := s.Source.(*source.ZooKeeper)
	switch {
	case !ok:
		return fmt.Errorf("%s was written by Quoll: use quoll restore", i.Source)
	case from.State == nil:
		return fmt.Errorf("%s is a txn log, which holds no tree: name ZooKeeper's zoo.cfg or dataDir", i.Source)
	case to.Dir != "" && from.Files.SnapDir != "" && layout.Same(vfs.OS(), to.Dir, from.Files.SnapDir):
		return fmt.Errorf("%s holds ZooKeeper's own files: name %s for both, or another directory", i.Dir, filepath.Dir(from.Files.SnapDir))
	}
	r := newImportReport(from.Files, from.Report, from.State.Last)
	origin, err := i.check(from, s.Config, r)
	if err != nil {
		return err
	}
	r.closeSessions(from.State, i.DropSessions)
	r.describe(from.State, origin)
	if !i.DryRun {
		to.FS = meter.FS(c.Ctx, vfs.OS())
		err = metered(c, "writing and verifying", meter, func() error { return i.write(c, to, origin, source.ContentOf(from.State), r) })
		reportMoved(c, r.Moved)
	}
	if err != nil {
		return err
	}
	warnOfBudget(c, to.Config, r.MemoryBytes)
	if i.JSON {
		return c.JSON(r)
	}
	return c.Printf("%s", r.text())
}

// check verifies that the source is complete and final, and returns what identifies it.
func (i *importCmd) check(from *source.ZooKeeper, cfg *source.Config, r *importReport) (*startup.Import, error) {
	running, err := runningOn(from.Files, cfg)
	switch corruption := from.Damage(); {
	case err != nil:
		return nil, err
	case running != "" && !i.DryRun:
		return nil, fmt.Errorf("ZooKeeper is running on %s (%s): stop it first, or its later writes would be lost", i.Source, running)
	case corruption != nil && !i.Force:
		return nil, fmt.Errorf("%w; --force imports the data as they are, and accepts the loss", corruption)
	case running != "":
		r.Notes = append(r.Notes, "ZooKeeper is running: "+running)
	}
	origin := &startup.Import{SnapDir: filepath.ToSlash(from.Files.SnapDir), Last: from.State.Last}
	if origin.SnapDir != "" {
		origin.LogDir, err = filepath.Abs(from.Files.LogDir)
		if err == nil {
			err = origin.ReadEpochs(vfs.OS())
		}
	}
	if err == nil {
		origin.Voters, err = zooKeeperVoters(cfg, from.State)
	}
	if err == nil {
		err = origin.Seed().Check()
	}
	return origin, err
}

// zooKeeperVoters returns the voters of the ensemble; see startup.VotersOf. cfg may be nil.
func zooKeeperVoters(cfg *source.Config, t *zkdata.Tree) (string, error) {
	if cfg == nil {
		return startup.VotersIn(source.Reconfigured(t)), nil
	}
	keys, err := cfg.Members(startup.VotersOf)
	return startup.VotersOf(keys), err
}

// write creates the data directory.
func (i *importCmd) write(c *cli.Console, to source.Location, origin *startup.Import, content *tree.Content, r *importReport) (err error) {
	r.Moved, err = origin.Install(c.Ctx, log.Options{FS: to.FS, SnapDir: to.Dir, Dir: to.LogDir}, content, i.Aside)
	if errors.Is(err, log.ErrHoldsData) {
		return fmt.Errorf("%w; name another directory, or add --aside to quarantine these data and replace them with ZooKeeper's", err)
	} else if err != nil {
		return err
	}
	r.Directory = to.Dir
	return copyMyID(origin.SnapDir, to.Dir, r)
}

// copyMyID copies ZooKeeper's myid file, unless the destination has one.
func copyMyID(snapDir, dir string, r *importReport) error {
	const name = datafiles.MyID
	if _, err := os.Stat(path.Join(dir, name)); snapDir == "" || !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text, err := os.ReadFile(path.Join(path.Dir(snapDir), name))
	if errors.Is(err, fs.ErrNotExist) { // a standalone server has none
		return nil
	} else if err != nil {
		return err
	}
	decoded, _ := textfile.Decode(text) // the server reports an invalid file
	r.Myid = strings.TrimSpace(decoded)
	return log.ReplaceFile(vfs.OS(), dir, name, text)
}
