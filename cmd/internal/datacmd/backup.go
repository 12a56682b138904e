package datacmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/datadir"
	"quoll/log/vfs"
	"quoll/transport/client"
	"quoll/zab"
)

// newest is a zxid behind all others.
const newest = ^zab.Zxid(0)

// backupCmd writes the tree of a server into one file.
type backupCmd struct {
	LogDir  string        `type:"path" placeholder:"DIR" help:"The directory of the log, where dataLogDir names one."`
	Server  []string      `placeholder:"HOST:PORT" help:"Ask these servers, in this order, instead of reading a data directory."`
	Auth    string        `placeholder:"digest:super:PASSWORD" help:"With --server: the super user, who alone may ask from other machines."`
	Timeout time.Duration `default:"10s" help:"With --server: give one up that says nothing for so long."`
	cli.TLSFlags
	JSON bool   `name:"json" help:"Print JSON."`
	From string `arg:"" type:"path" name:"dir" help:"The data directory of a server, which may be running; with --server the file to write."`
	File string `arg:"" optional:"" type:"path" name:"file" help:"The file to write; in a directory it gets a name with its zxid."`
}

// Validate is called by the command line's parser.
func (b *backupCmd) Validate() error {
	digest, isDigest := strings.CutPrefix(b.Auth, "digest:")
	switch {
	case len(b.Server) == 0 && b.File == "":
		return errors.New("want a data directory and the file to write, or --server HOST:PORT and the file")
	case len(b.Server) == 0 && b.Auth != "":
		return errors.New("--auth goes together with --server")
	case len(b.Server) > 0 && (b.File != "" || b.LogDir != ""):
		return errors.New("--server asks a running server: it does not go together with directories")
	case b.Auth != "" && (!isDigest || !strings.Contains(digest, ":")):
		return errors.New("--auth: want digest:super:PASSWORD")
	case b.Timeout <= 0:
		return fmt.Errorf("--timeout %v: want a positive time", b.Timeout)
	}
	_, err := b.servers()
	return err
}

func (b *backupCmd) servers() ([]string, error) {
	if len(b.Server) == 0 {
		return nil, nil
	}
	servers, root, err := client.ParseServers(strings.Join(b.Server, ","))
	if err == nil && root != "" {
		err = errors.New("a backup has the whole tree: leave out the path")
	}
	if err != nil {
		err = fmt.Errorf("--server: %w", err)
	}
	return servers, err
}

// backupText is what a backup holds, in machine-readable output.
type backupText struct {
	File   string `json:"file"`
	Zxid   string `json:"zxid"`
	Znodes int    `json:"znodes"`
	Bytes  int64  `json:"bytes"`
	Digest string `json:"digest"`
}

func newBackupText(s *datadir.Saved) backupText {
	return backupText{File: s.File, Zxid: s.Zxid.String(), Znodes: s.Znodes, Bytes: s.Bytes, Digest: cli.Hex(s.Digest)}
}

// keepPrivate has only their owner read the files that this process makes from now on. A copy of a tree has what ACLs protect,
// and the passwords of sessions.
func keepPrivate() { syscall.Umask(0o077) }

// Run performs the command.
func (b *backupCmd) Run(c *cli.Console) error {
	keepPrivate()
	cli.ManageMemory(slog.New(slog.DiscardHandler))
	began := time.Now()
	saved, err := b.save(c.Ctx)
	if err != nil {
		return err
	}
	if b.JSON {
		return c.JSON(newBackupText(saved))
	}
	return c.Printf("%s: %d znodes at zxid %v, %s, read back after %v\n",
		saved.File, saved.Znodes, saved.Zxid, bytesText(saved.Bytes), time.Since(began).Round(time.Millisecond))
}

func (b *backupCmd) save(ctx context.Context) (*datadir.Saved, error) {
	if len(b.Server) == 0 {
		return datadir.Backup(ctx, place(b.From, b.LogDir), newest, vfs.OS(), filepath.ToSlash(b.File))
	}
	t, err := b.receive(ctx)
	if err != nil {
		return nil, err
	}
	return datadir.Save(ctx, t, vfs.OS(), filepath.ToSlash(b.From))
}
