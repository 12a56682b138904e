package datacmd

import (
	"errors"
	"fmt"

	"quoll/cmd/internal/cli"
	"quoll/datadir"
	"quoll/internal/source"
	"quoll/log/vfs"
)

// restoreCmd creates a data directory from a backup, or restores a subtree to a running ensemble.
type restoreCmd struct {
	cli.Target
	LogDir    string         `type:"path" placeholder:"DIR" help:"The dataLogDir of the destination, if it cannot be found automatically."`
	Aside     bool           `help:"Move the destination's existing data into its quarantine directory."`
	To        moment         `placeholder:"0xZXID|TIME" help:"Point-in-time recovery: restore the tree as it was after this txn, or at this time, such as '2026-01-31 12:00:00 UTC'. Requires a data directory or an archive."`
	Path      *cli.ZnodePath `placeholder:"PATH" help:"Restore only this subtree, to the running ensemble at --server. Existing znodes are kept."`
	Overwrite bool           `help:"With --path: give existing znodes the data and ACL that they have in the backup."`
	DryRun    bool           `help:"With --path: only print what would change."`
	JSON      bool           `name:"json" help:"Print JSON."`
	File      string         `arg:"" type:"path" name:"file" help:"A backup, snapshot, archive, data directory or zoo.cfg; - reads standard input."`
	Dir       string         `arg:"" optional:"" type:"path" name:"dir" help:"The zoo.cfg or data directory to restore to. Restore the same backup on every server of the ensemble."`
}

// Validate is called by the command-line parser.
func (r *restoreCmd) Validate() error {
	switch {
	case r.Path == nil && r.Dir == "":
		return errors.New("expected a zoo.cfg or data directory to restore to, or --path to restore a subtree to the ensemble at --server")
	case r.Path != nil && (r.Dir != "" || r.Aside || r.LogDir != ""):
		return errors.New("--path restores to a running ensemble and cannot be combined with a data directory, --aside or --log-dir")
	case r.Path == nil && (r.Overwrite || r.DryRun):
		return errors.New("--overwrite and --dry-run require --path")
	}
	return r.Target.Validate()
}

// restoreText is the result of a restore, in machine-readable output.
type restoreText struct {
	backupText
	Moved []string `json:"moved,omitempty"`
}

// Run performs the command.
func (r *restoreCmd) Run(c *cli.Console) (err error) {
	var to source.Location
	if r.Path == nil {
		if to, err = source.Destination(r.Dir, r.LogDir); err != nil {
			return err
		}
	}
	meter := &source.Meter{}
	t, _, err := loadTree(c, r.File, source.Options{At: datadir.Moment(r.To), Meter: meter})
	if err != nil {
		return err
	}
	if r.Path != nil {
		return r.subtree(c, t, meter)
	}
	from := datadir.Place{FS: vfs.NewMem(), Dir: "backup"}
	saved, err := datadir.Save(c.Ctx, t, from.FS, from.Dir)
	if err != nil {
		return err
	}
	saved, moved, err := datadir.Restore(c.Ctx, from, saved.Zxid, to.Place, r.Aside)
	for _, name := range moved {
		fmt.Fprintf(c.Err, "quarantined: %s\n", name)
	}
	if err != nil {
		return err
	}
	if r.JSON || r.Output == "json" {
		return c.JSON(restoreText{newBackupText(saved), moved})
	}
	return c.Printf("restored %d znodes at zxid %v to %s\n", saved.Znodes, saved.Zxid, to.Dir)
}
