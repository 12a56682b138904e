package datacmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/internal/data/migrate"
	"quoll/internal/data/source"
	"quoll/internal/data/zkexport"
	"quoll/log/vfs"
	"quoll/zab"
)

// exportCmd writes a tree in ZooKeeper's format. It only reads the source.
type exportCmd struct {
	Source string `arg:"" type:"path" help:"A zoo.cfg, data directory, archive or backup; - reads a backup from standard input."`
	Dir    string `arg:"" type:"path" help:"The directory in which to create version-2: ZooKeeper's dataDir."`

	Format string `required:"" enum:"zookeeper" placeholder:"zookeeper" help:"The format to write."`
	LogDir string `type:"path" placeholder:"DIR" help:"The source's dataLogDir, if it cannot be found automatically."`
	zkexport.Target
	JSON bool `name:"json" help:"Print the report as JSON."`
	cli.Properties
}

// exportReport describes a finished export.
type exportReport struct {
	Directory string   `json:"directory"`
	Zxid      string   `json:"zxid"`
	Znodes    int      `json:"znodes"`
	Sessions  int      `json:"sessions"`
	Expiring  []string `json:"expiringSessions"`
	Notes     []string `json:"notes"`
}

// Run performs the command.
func (x *exportCmd) Run(c *cli.Console) error {
	keepPrivate()
	final := filepath.Join(x.Dir, "version-2")
	if err := x.checkDestination(final); err != nil {
		return err
	}
	meter := &source.Meter{}
	t, s, err := loadTree(c, x.Source, source.Options{LogDir: x.LogDir, Meter: meter})
	if err != nil {
		return err
	}
	var state zab.State
	if store, ok := s.Source.(*datadir.Store); ok {
		state = store.Recovery.State
	}
	export, err := zkexport.Prepare(t, x.Target)
	if err != nil {
		return err
	}
	disk, staging := meter.FS(c.Ctx, vfs.OS()), final+".export"
	err = metered(c, "writing and verifying", meter, func() error {
		return export.Write(disk, staging, state.CurrentEpoch, state.AcceptedEpoch)
	})
	if err == nil {
		err = disk.Rename(staging, final)
	}
	if err != nil {
		if zkexport.Clear(vfs.OS(), staging) == nil { // otherwise the next export clears it
			_ = os.Remove(staging)
		}
		return err
	}
	if err := vfs.OS().SyncDir(x.Dir); err != nil {
		return err
	}
	r := exportReport{
		Directory: final, Zxid: t.Applied().String(), Znodes: export.Znodes, Sessions: export.Sessions,
		Expiring: []string{}, Notes: append([]string{}, export.Notes...),
	}
	for _, id := range export.Expiring {
		r.Expiring = append(r.Expiring, cli.Hex(uint64(id)))
	}
	if x.JSON {
		return c.JSON(r)
	}
	return c.Printf("%s", r.text())
}

// checkDestination refuses a directory whose data the export would replace or contradict.
func (x *exportCmd) checkDestination(final string) error {
	if info, err := os.Stat(x.Dir); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is a file: name the directory in which to create version-2", x.Dir)
	}
	if filepath.Base(x.Dir) == filepath.Base(final) {
		return fmt.Errorf("ZooKeeper would not find %s: name its dataDir, %s", final, filepath.Dir(x.Dir))
	}
	if (&migrate.Host{ZooKeeper: []string{x.Dir}}).Sealed() {
		return fmt.Errorf("quoll migrate has sealed %s: move back with `quoll migrate out`, or name another directory", x.Dir)
	}
	if _, err := os.Lstat(final); err == nil {
		return fmt.Errorf("%s already exists: name another directory, or move it away, together with version-2 in ZooKeeper's dataLogDir", final)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if layout.InUse(vfs.OS(), x.Dir) {
		return fmt.Errorf("%s is a Quoll data directory: name another directory", x.Dir)
	}
	return nil
}

func (r *exportReport) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %d znodes and %d sessions at zxid %s, written and verified\n", r.Directory, r.Znodes, r.Sessions, r.Zxid)
	if n := len(r.Expiring); n > 0 {
		fmt.Fprintf(&b, "note: %d of the sessions will expire, because ZooKeeper cannot verify their passwords; --json lists them\n", n)
	}
	for _, note := range r.Notes {
		fmt.Fprintf(&b, "note: %s\n", note)
	}
	return b.String()
}
