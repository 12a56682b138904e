package znodecmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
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

// dumpBuffer is how many bytes of whole lines are written at once.
const dumpBuffer = 64 << 10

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
	if err := out.JSONLine(dumpHeader{dumpFormat, dumpVersion, paths[0]}); err != nil {
		return err
	}
	count, gone := 0, map[string]bool{}
	err := s.conn.ReadAll(ctx, paths, !cmd.NoACL, func(p string, z *client.Znode) error {
		switch {
		case z == nil && p == paths[0]:
			return &client.Error{Op: wire.OpGetData, Path: p, Code: wire.NoNode}
		case z == nil || gone[path.Dir(p)]:
			gone[p] = true
			return nil
		}
		if err := checkDumpable(p, z.ACL); err != nil {
			return err
		}
		count++
		err := out.JSONLine(cli.NewZnode(p, z.Stat).WithData(z.Data).WithACL(z.ACL))
		if err == nil && buffer.Len() >= dumpBuffer {
			_, err = buffer.WriteTo(w)
		}
		return err
	})
	if err == nil {
		err = out.JSONLine(dumpTrailer{&count})
	}
	if err == nil {
		_, err = buffer.WriteTo(w)
	}
	return err
}

// checkDumpable returns an error for an ACL that a dump could not reproduce.
func checkDumpable(path string, acl []wire.ACL) error {
	for _, a := range acl {
		switch {
		case a.Scheme == zab.SchemeDigest && a == a.Redacted():
			return fmt.Errorf("dump %s: the server hides the digests in this ACL from clients without the admin permission; "+
				"authenticate with --auth, or leave out the ACLs with --no-acl", path)
		case !utf8.ValidString(a.Text()):
			return fmt.Errorf("dump %s: the ACL entry %q is not UTF-8; replace it, or leave out the ACLs with --no-acl", path, a.Text())
		}
	}
	return nil
}
