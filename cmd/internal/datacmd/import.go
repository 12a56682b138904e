package datacmd

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/log"
	"quoll/tree"
	"quoll/zkdata"
)

// importCmd moves the data of a ZooKeeper in. The source is only read.
type importCmd struct {
	Source string `arg:"" name:"zkdir" type:"path" help:"The dataDir of a ZooKeeper, 3.4 to 3.9, that is stopped."`
	Dir    string `arg:"" optional:"" type:"path" help:"The dataDir of the server to be, empty or missing. It may be that of the ZooKeeper, whose files stay as they are."`

	LogDir       string `type:"path" placeholder:"DIR" help:"The dataLogDir of the ZooKeeper, if its zoo.cfg has one."`
	DropSessions bool   `help:"Leave sessions and their ephemerals out. Without it they come along, and a client has its whole time-out to come back."`
	DryRun       bool   `help:"Read and check everything, write nothing."`
	Force        bool   `help:"Go on when txns are missing, or when the tree is not what ZooKeeper's digest says."`
	JSON         bool   `name:"json" help:"Report as JSON."`
}

// Validate asks for what is missing.
func (i *importCmd) Validate() error {
	if i.Dir == "" && !i.DryRun {
		return errors.New(`expected "<dir>", the dataDir of the server to be; --dry-run does without`)
	}
	return nil
}

// Run performs the command.
func (i *importCmd) Run(c *cli.Console) error {
	cli.ManageMemory(slog.New(slog.DiscardHandler))
	files, err := zkdata.Find(i.Source, i.LogDir)
	if err != nil {
		return err
	}
	if i.Dir != "" && sameDirectory(i.Dir, files.SnapDir) {
		return fmt.Errorf("%s has the files of the ZooKeeper itself: name %s for both, or another directory", i.Dir, filepath.Dir(files.SnapDir))
	}
	t, found, err := zkdata.Load(c.Ctx, files, zkdata.LoadOptions{Gaps: i.Force})
	if errors.Is(err, zkdata.ErrGap) {
		return fmt.Errorf("%w: bring back the file of the log that is missing, or import the data of another server of the ensemble; --force goes on without them, as ZooKeeper would", err)
	}
	if err != nil {
		return err
	}
	running, err := runningOn(files)
	if err != nil {
		return err
	}
	if running != "" && !i.DryRun {
		return fmt.Errorf("a ZooKeeper runs in %s, since %s: stop it first, or what it does from now on would be lost", i.Source, running)
	}
	if found.Mismatch != 0 && !i.Force {
		return fmt.Errorf("after txn %v the tree is not what ZooKeeper's digest says: this server has lost something, or differed from the others;"+
			" import the data of another server of the ensemble; --force takes them as they are", found.Mismatch)
	}
	r := newImportReport(files, found, t.Last)
	if running != "" {
		r.Notes = append(r.Notes, "a ZooKeeper runs there: "+running)
	}
	content := newConverter(t, r, i.DropSessions).content()
	r.explain()
	if !i.DryRun {
		if err := i.write(c, content, r); err != nil {
			return err
		}
	}
	if i.JSON {
		return c.JSON(r)
	}
	return c.Printf("%s", r.text())
}

// write makes the directory.
func (i *importCmd) write(c *cli.Console, content *tree.Content, r *importReport) error {
	write := func(w io.Writer) error { return content.Write(interruptibleWriter{c.Ctx, w}) }
	check := func(r io.Reader) error {
		content.Znodes = nil // what they are read from may go
		debug.FreeOSMemory()
		_, err := tree.Restore(tree.Options{Go: func(f func()) { go f() }}, interruptibleReader{c.Ctx, r})
		return err
	}
	if err := log.Found(log.Options{Dir: i.Dir}, content.Zxid, write, check); err != nil {
		return err
	}
	r.Directory = i.Dir
	return i.copyNumber(r)
}

// copyNumber brings the number of the server along, which an ensemble asks for.
func (i *importCmd) copyNumber(r *importReport) error {
	const name = "myid"
	text, err := os.ReadFile(filepath.Join(filepath.Dir(r.files.SnapDir), name))
	if err != nil {
		return nil // a server that stands alone has none
	}
	file, err := os.OpenFile(filepath.Join(i.Dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, os.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	r.Myid = strings.TrimSpace(string(text))
	return errors.Join(err, file.Close())
}

func sameDirectory(a, b string) bool {
	x, errA := os.Stat(a)
	y, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(x, y)
}
