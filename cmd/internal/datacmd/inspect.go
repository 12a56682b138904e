package datacmd

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/datadir"
	"quoll/tree"
	"quoll/zab"
)

// inspectCmd looks into the files of a server.
type inspectCmd struct {
	LogDir  string         `type:"path" placeholder:"DIR" help:"The directory of the log, where dataLogDir names one."`
	Path    *cli.ZnodePath `placeholder:"PATH" help:"Print the txns of a znode and of all below it; with --at or --data the znode itself."`
	Session hexadecimal    `placeholder:"0xID" help:"Print the txns of a session."`
	At      *hexadecimal   `placeholder:"0xZXID" help:"Print the tree as it was after this txn."`
	Data    bool           `help:"Print the data of the znode of --path and nothing else."`
	Top     int            `default:"10" help:"How many of the largest subtrees and families to print."`
	JSON    bool           `name:"json" help:"Print JSON: one document, or one on a line for each txn or znode."`
	File    string         `arg:"" type:"path" name:"file" help:"A data directory, also that of a server that runs; a segment of a log, a snapshot or a backup. Those of a ZooKeeper, too."`
}

// hexadecimal is a zxid or the id of a session.
type hexadecimal uint64

// UnmarshalText is called by the command line's parser.
func (h *hexadecimal) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(strings.TrimPrefix(strings.ToLower(string(text)), "0x"), 16, 64)
	if err != nil {
		return fmt.Errorf("%q: want a hexadecimal number such as 0x10000000a", text)
	}
	*h = hexadecimal(n)
	return nil
}

// Validate is called by the command line's parser.
func (i *inspectCmd) Validate() error {
	switch {
	case i.Data && i.Path == nil:
		return errors.New("--data wants --path: the znode whose data to print")
	case i.Session != 0 && (i.At != nil || i.Data):
		return errors.New("--session prints txns, and --at and --data a tree: they do not go together")
	case i.Top < 0:
		return fmt.Errorf("--top %d: want a number of subtrees", i.Top)
	}
	return nil
}

// place names directories as a server does.
func place(dir, logDir string) datadir.Place {
	p := datadir.Place{Dir: filepath.ToSlash(dir)}
	if logDir != "" {
		p.LogDir = filepath.ToSlash(logDir)
	}
	return p
}

// Run performs the command.
func (i *inspectCmd) Run(c *cli.Console) error {
	source, err := datadir.Look(place(i.File, i.LogDir))
	if err != nil {
		if source = lookZooKeeper(c.Ctx, i.File, i.LogDir); source == nil {
			return err
		}
	}
	defer source.Close()
	if damage := source.Damage(); damage != nil {
		fmt.Fprintf(c.Err, "quoll: a server would refuse this, and what can be read is shown; quoll fsck says what to do: %v\n", cli.Plain(damage))
	}
	switch {
	case i.At != nil || i.Data:
		return i.tree(c, source)
	case i.Path != nil || i.Session != 0:
		return i.txns(c, source)
	default:
		return i.summary(c, source)
	}
}

// tree prints a tree as it was.
func (i *inspectCmd) tree(c *cli.Console, source datadir.Source) error {
	at := source.Last()
	if i.At != nil {
		at = zab.Zxid(*i.At)
	}
	t, err := source.Tree(at)
	if err != nil {
		return err
	}
	path := "/"
	if i.Path != nil {
		path = i.Path.String()
	}
	top, ok := t.Lookup([]byte(path))
	if !ok {
		return fmt.Errorf("there is no %s in the tree at %v", cli.Printable(path), t.Applied())
	}
	if i.Data && !i.JSON {
		_, err = c.Out.Write(t.Data(top))
		return err
	}
	out := newLines(c)
	t.Preorder(top, func(id tree.NodeID, _ int) bool {
		path := string(t.AppendPath(id, nil))
		if i.JSON {
			z := cli.NewZnode(path, t.Stat(id)).WithACL(t.ACL(id))
			if i.Data {
				z = z.WithData(t.Data(id))
			}
			out.json(z)
		} else {
			s := t.Stat(id)
			out.printf("%s  %d bytes  version %d  mzxid %v%s\n", cli.Printable(path), s.DataLength, s.Version, s.Mzxid, ownerText(t.Owner(id)))
		}
		return out.err == nil && c.Ctx.Err() == nil && !i.Data
	})
	return errors.Join(out.flush(), c.Ctx.Err())
}

// ownerText says what a znode is when it is not persistent.
func ownerText(owner zab.SessionID) string {
	switch {
	case owner == 0:
		return ""
	case uint64(owner) == 1<<63:
		return "  container"
	case uint64(owner)>>56 == 0xff:
		return "  with a time to live"
	}
	return "  ephemeral of " + cli.Hex(uint64(owner))
}

// change is a txn, or a part of one, in machine-readable output.
type change struct {
	Zxid    string `json:"zxid"`
	Time    string `json:"time"`
	Session string `json:"session"`
	Op      string `json:"op"`
	Multi   bool   `json:"multi,omitempty"`
	Path    string `json:"path,omitempty"`
	Bytes   int    `json:"bytes"`
	Version int32  `json:"version"`
	Error   string `json:"error,omitempty"`
}

// txns prints those of a znode or a session.
func (i *inspectCmd) txns(c *cli.Console, source datadir.Source) error {
	filter := datadir.Filter{Session: zab.SessionID(i.Session)}
	if i.Path != nil {
		filter.Path = i.Path.String()
	}
	out := newLines(c)
	err := source.Txns(func(txn *datadir.Txn) error {
		filter.Ops(txn, func(op *datadir.Op) {
			r := change{
				Zxid: op.Zxid.String(), Time: timeText(op.Time), Session: cli.Hex(uint64(op.Session)), Op: op.Op.String(), Multi: op.Multi,
				Path: op.Path, Bytes: op.Bytes, Version: op.Count,
			}
			if op.Code != 0 {
				r.Error = op.Code.Error()
			}
			if i.JSON {
				out.json(r)
				return
			}
			out.printf("%s\n", r.text())
		})
		return errors.Join(out.err, c.Ctx.Err())
	})
	return errors.Join(err, out.flush())
}

func (r *change) text() string {
	text := fmt.Sprintf("%s  %s  session %s  %s", r.Zxid, r.Time, r.Session, r.Op)
	if r.Multi {
		text += " in a multi"
	}
	if r.Path != "" {
		text += " " + cli.Printable(r.Path)
	}
	switch {
	case r.Error != "":
		text += "  failed: " + r.Error
	case r.Op == "setData", r.Op == "setACL":
		text += fmt.Sprintf("  version %d", r.Version)
	}
	if r.Bytes > 0 {
		text += fmt.Sprintf("  %d bytes", r.Bytes)
	}
	return text
}
