package znodecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"quoll/cmd/internal/cli"
	"quoll/transport/wire"
	"quoll/zab"
)

// A dump is JSON Lines: a dumpHeader, a cli.Znode for each znode with parents first, and a
// dumpTrailer. See docs/design/FORMATS.md.
const (
	dumpFormat  = "quoll-dump"
	dumpVersion = 1
)

type dumpHeader struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
	Root    string `json:"root"`
}

type dumpTrailer struct {
	Znodes *int `json:"znodes"`
}

// dumpBatch is how many znodes are read concurrently.
const dumpBatch = 64

// dumpCmd exports a subtree.
type dumpCmd struct {
	NoACL bool          `name:"no-acl" help:"Leave out the ACLs."`
	Path  cli.ZnodePath `arg:"" readonly:"" default:"/" help:"Root of the subtree."`
	File  string        `arg:"" default:"-" help:"File to create; - is standard output."`
}

func (*dumpCmd) walks() bool { return true }

func (cmd *dumpCmd) run(ctx context.Context, s *session) error {
	if _, err := s.conn.Sync(ctx, cmd.Path.String()); err != nil {
		return err
	}
	paths, hidden, err := s.subtree(ctx, cmd.Path.String())
	if err != nil {
		return err
	}
	if cmd.Path == "/" && s.chroot() == "" {
		paths, hidden = slices.DeleteFunc(paths, isSystem), slices.DeleteFunc(hidden, isSystem)
	}
	if len(hidden) > 0 {
		return incomplete(hidden)
	}
	if cmd.File == "-" {
		return cmd.write(ctx, s, paths, cli.Inert(s.Out))
	}
	f, err := os.OpenFile(cmd.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = cmp.Or(cmd.write(ctx, s, paths, f), f.Sync(), f.Close())
	if err != nil {
		_ = os.Remove(cmd.File) // load would reject what is left
	}
	return err
}

// isSystem reports whether a path is in the subtree that belongs to the servers.
func isSystem(path string) bool { return strings.HasPrefix(path+"/", "/zookeeper/") }

// write omits the znodes that have been deleted since they were listed. After an error it omits the
// trailer, so that load rejects the output.
func (cmd *dumpCmd) write(ctx context.Context, s *session, paths []string, w io.Writer) error {
	var buffer bytes.Buffer
	out := cli.Console{Out: &buffer}
	err := out.JSONLine(dumpHeader{dumpFormat, dumpVersion, paths[0]})
	count, gone := 0, map[string]bool{}
	for batch := range slices.Chunk(paths, dumpBatch) {
		znodes, errs := make([]*cli.Znode, len(batch)), make([]error, len(batch))
		var reads sync.WaitGroup
		for i, p := range batch {
			reads.Go(func() { znodes[i], errs[i] = cmd.read(ctx, s, p) })
		}
		reads.Wait()
		for i, p := range batch {
			if p != paths[0] && (errors.Is(errs[i], wire.NoNode) || gone[path.Dir(p)]) {
				gone[p] = true
				continue
			}
			err = cmp.Or(err, errs[i])
			if err == nil {
				count, err = count+1, out.JSONLine(znodes[i])
			}
		}
		if err == nil {
			_, err = buffer.WriteTo(w)
		}
		if err != nil {
			return err
		}
	}
	return (&cli.Console{Out: w}).JSONLine(dumpTrailer{&count})
}

func (cmd *dumpCmd) read(ctx context.Context, s *session, path string) (*cli.Znode, error) {
	data, stat, err := s.conn.Data(ctx, path)
	if err != nil {
		return nil, err
	}
	z := cli.NewZnode(path, stat).WithData(data)
	if cmd.NoACL {
		return z, nil
	}
	acl, _, err := s.conn.ACL(ctx, path)
	for _, a := range acl {
		switch {
		case a.Scheme == zab.SchemeDigest && a == a.Redacted():
			return nil, fmt.Errorf("dump %s: the server hides the digests in this ACL from clients without the admin permission; "+
				"authenticate with --auth, or leave out the ACLs with --no-acl", path)
		case !utf8.ValidString(a.Text()):
			return nil, fmt.Errorf("dump %s: the ACL entry %q is not UTF-8; replace it, or leave out the ACLs with --no-acl", path, a.Text())
		}
	}
	return z.WithACL(acl), err
}
