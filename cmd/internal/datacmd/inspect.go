package datacmd

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/datadir"
	"quoll/internal/data/source"
	"quoll/tree"
	"quoll/zab"
)

// inspectCmd shows what a server's files hold.
type inspectCmd struct {
	LogDir  string         `type:"path" placeholder:"DIR" help:"The server's dataLogDir, if it cannot be found automatically."`
	Path    *cli.ZnodePath `readonly:"" placeholder:"PATH" help:"List the txns of this subtree. With --at or --data, show the subtree itself."`
	Session hexadecimal    `placeholder:"0xID" help:"List the txns of this session."`
	At      *bareMoment    `placeholder:"0xZXID|TIME" help:"Show the tree as it was after this txn, or at this time."`
	Data    bool           `help:"Print only the data of the znode that --path names."`
	Top     int            `default:"10" help:"How many of the largest subtrees and families to list."`
	JSON    bool           `name:"json" help:"Print JSON: one document, or one line per txn or znode."`
	File    string         `arg:"" type:"path" name:"file" help:"A zoo.cfg, data directory, archive, log segment, snapshot or backup, of Quoll or ZooKeeper; - reads standard input. The server may be running."`
	cli.Properties
}

// bareMoment is a moment whose zxid may lack the 0x.
type bareMoment moment

// UnmarshalText is called by the command-line parser.
func (m *bareMoment) UnmarshalText(text []byte) error {
	if _, err := strconv.ParseUint(string(text), 16, 64); err == nil {
		text = append([]byte("0x"), text...)
	}
	return (*moment)(m).UnmarshalText(text)
}

// hexadecimal is a session ID.
type hexadecimal uint64

// UnmarshalText is called by the command-line parser.
func (h *hexadecimal) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(strings.TrimPrefix(strings.ToLower(string(text)), "0x"), 16, 64)
	if err != nil {
		return fmt.Errorf("%q: expected a hexadecimal number such as 0x10000000a", text)
	}
	*h = hexadecimal(n)
	return nil
}

// Validate is called by the command-line parser.
func (i *inspectCmd) Validate() error {
	switch {
	case i.Data && i.Path == nil:
		return errors.New("--data requires --path, the znode whose data to print")
	case i.Session != 0 && (i.At != nil || i.Data):
		return errors.New("--session lists txns and cannot be combined with --at or --data")
	case i.Top < 0:
		return fmt.Errorf("--top %d: expected a number of subtrees", i.Top)
	}
	return nil
}

// Run performs the command. It shows what can be read of a corrupt source, and then fails.
func (i *inspectCmd) Run(c *cli.Console) error {
	o := source.Options{LogDir: i.LogDir, Meter: &source.Meter{}}
	if i.At != nil {
		o.At = datadir.Moment(*i.At)
	}
	s, err := openSource(c, i.File, o)
	if err != nil {
		return err
	}
	defer s.Close()
	switch {
	case i.At != nil || i.Data:
		err = i.tree(c, s, o.Meter)
	case i.Path != nil || i.Session != 0:
		err = i.txns(c, s)
		warnOfGaps(c, s)
	default:
		err = i.summary(c, s, o.Meter)
	}
	if corruption := s.Damage(); corruption != nil && c.Ctx.Err() == nil {
		return errors.Join(err, fmt.Errorf("only part of the data could be read: %s", cli.Plain(s.Explain(corruption))))
	}
	return err
}

// warnOfGaps reports where the txns that were listed from an archive are incomplete.
func warnOfGaps(c *cli.Console, s *source.Source) {
	if archive, ok := s.Source.(*source.Archive); ok {
		for _, gap := range gapsOf(archive) {
			fmt.Fprintln(c.Err, "quoll:", gap)
		}
	}
}

// tree prints the tree as it was at a moment.
func (i *inspectCmd) tree(c *cli.Console, s *source.Source, meter *source.Meter) error {
	var t *tree.Tree
	err := metered(c, "reading", meter, func() (terr error) { t, terr = s.Tree(s.Zxid); return terr })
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
		_, err = cli.Inert(c.Out).Write(t.Data(top))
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
			stat := t.Stat(id)
			out.printf("%s  %d bytes  version %d  mzxid %v%s\n", cli.Printable(path), stat.DataLength, stat.Version, stat.Mzxid, ownerText(t.Owner(id)))
		}
		return out.err == nil && c.Ctx.Err() == nil && !i.Data
	})
	return errors.Join(out.flush(), c.Ctx.Err())
}

// ownerText describes a znode that is not plainly persistent.
func ownerText(owner zab.SessionID) string {
	switch {
	case owner == 0:
		return ""
	case uint64(owner) == 1<<63:
		return "  container"
	case uint64(owner)>>56 == 0xff:
		return "  TTL"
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
	Code    string `json:"code,omitempty"`
}

// txns lists the txns of a subtree or a session.
func (i *inspectCmd) txns(c *cli.Console, s datadir.Source) error {
	filter := datadir.Filter{Session: zab.SessionID(i.Session)}
	if i.Path != nil {
		filter.Path = i.Path.String()
	}
	out := newLines(c)
	err := s.Txns(func(txn *datadir.Txn) error {
		filter.Ops(txn, func(op *datadir.Op) {
			r := change{
				Zxid: op.Zxid.String(), Time: timeText(op.Time), Session: cli.Hex(uint64(op.Session)), Op: op.Op.String(), Multi: op.Multi,
				Path: op.Path, Bytes: op.Bytes, Version: op.Count,
			}
			if op.Code != 0 {
				r.Error, r.Code = op.Code.Error(), op.Code.Name()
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
