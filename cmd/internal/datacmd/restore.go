package datacmd

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/datadir"
	"quoll/zab"
)

// restoreCmd makes a data directory of a backup, or brings a part of it back to servers that run.
type restoreCmd struct {
	cli.Target
	LogDir    string         `type:"path" placeholder:"DIR" help:"The directory of the log, where dataLogDir names one."`
	Aside     bool           `help:"Move data that are there already into the directory quarantine."`
	To        moment         `placeholder:"0xZXID|TIME" help:"Restore the tree as it was after this txn, or at this time, such as 2026-01-31T12:00:00Z. FILE is then a data directory or an archive."`
	Path      *cli.ZnodePath `placeholder:"PATH" help:"Bring this znode and all below it back to the servers of --server. What is there already stays as it is."`
	Overwrite bool           `help:"With --path: znodes that are there get the data and the ACL of the backup."`
	DryRun    bool           `help:"With --path: only print what would change."`
	JSON      bool           `name:"json" help:"Print JSON."`
	File      string         `arg:"" type:"path" name:"file" help:"A backup, a snapshot, a data directory or an archive."`
	Dir       string         `arg:"" optional:"" type:"path" name:"dir" help:"The data directory to make. All servers of a new ensemble may be given the same backup."`
}

// Validate is called by the command line's parser.
func (r *restoreCmd) Validate() error {
	switch {
	case r.Path == nil && r.Dir == "":
		return errors.New("where to? Name the data directory to make, or with --path a znode to bring back to the servers of --server")
	case r.Path != nil && r.Dir != "":
		return errors.New("--path brings a znode back to servers that run: it does not go together with a data directory")
	case r.Path == nil && (r.Overwrite || r.DryRun):
		return errors.New("--overwrite and --dry-run go together with --path")
	}
	return r.Target.Validate()
}

// moment is a zxid or a time.
type moment datadir.Moment

// UnmarshalText is called by the command line's parser.
func (m *moment) UnmarshalText(text []byte) error {
	if strings.HasPrefix(string(text), "0x") {
		var h hexadecimal
		err := h.UnmarshalText(text)
		m.Zxid = zab.Zxid(h)
		return err
	}
	for _, form := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02T15:04", "2006-01-02 15:04"} {
		if t, err := time.ParseInLocation(form, string(text), time.Local); err == nil {
			m.Time = t
			return nil
		}
	}
	return fmt.Errorf("%q: want a zxid such as 0x10000000a, or a time such as 2026-01-31T12:00:00Z", text)
}

// restoreText says what was made, in machine-readable output.
type restoreText struct {
	backupText
	Moved []string `json:"moved,omitempty"`
}

// Run performs the command.
func (r *restoreCmd) Run(c *cli.Console) error {
	cli.ManageMemory(slog.New(slog.DiscardHandler))
	from, at, err := datadir.Find(place(r.File, ""), datadir.Moment(r.To))
	if err != nil {
		return err
	}
	if r.Path != nil {
		return r.subtree(c, from, at)
	}
	saved, moved, err := datadir.Restore(c.Ctx, from, at, place(r.Dir, r.LogDir), r.Aside)
	for _, name := range moved {
		fmt.Fprintf(c.Err, "put aside: %s\n", name)
	}
	if err != nil {
		return err
	}
	if r.JSON || r.Output == "json" {
		return c.JSON(restoreText{newBackupText(saved), moved})
	}
	return c.Printf("a server starts from %s, with %d znodes at zxid %v\n", r.Dir, saved.Znodes, saved.Zxid)
}
