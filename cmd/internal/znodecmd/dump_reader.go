package znodecmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"unicode/utf8"

	"quoll/cmd/internal/cli"
	"quoll/internal/textfile"
	"quoll/transport/wire"
	"quoll/tree"
)

// dump is a dump that has been read and validated.
type dump struct {
	root      string
	znodes    []tree.Znode    // without the ephemeral ones
	ephemeral map[string]bool // for every path in the dump
	noACL     map[string]bool // the paths for which the dump has no ACL
	ended     bool
}

// readDump reads a whole dump. An error names the line.
func readDump(in io.Reader) (*dump, error) {
	d := &dump{ephemeral: map[string]bool{}, noACL: map[string]bool{}}
	lines := script{in: in}
	for number := 1; ; number++ {
		line, err := lines.readLine("")
		switch {
		case errors.Is(err, io.EOF) && d.ended:
			return d, nil
		case errors.Is(err, io.EOF) && d.root == "":
			err = errors.New("the input is empty; expected the output of quoll dump")
		case errors.Is(err, io.EOF):
			err = errors.New(`the dump is truncated: its last line, {"znodes":N}, is missing`)
		case errors.Is(err, textfile.ErrBinary):
			err = fmt.Errorf("%w; if the dump is compressed, decompress it first", err)
		case err == nil && strings.TrimSpace(line) != "":
			err = d.add(line)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
}

func (d *dump) add(line string) error {
	switch {
	case !utf8.ValidString(line):
		return errors.New("not UTF-8; if the dump is compressed, decompress it first")
	case d.ended:
		return errors.New("unexpected text after the end of the dump; load one dump at a time")
	case d.root == "":
		return d.header(line)
	}
	var record struct {
		cli.Znode
		dumpTrailer
		Ctime json.RawMessage `json:"ctime"` // not used, so any format will do
		Mtime json.RawMessage `json:"mtime"`
	}
	decoder := json.NewDecoder(strings.NewReader(line))
	decoder.DisallowUnknownFields()
	var wrongType *json.UnmarshalTypeError
	switch err := decoder.Decode(&record); {
	case errors.As(err, &wrongType):
		return fmt.Errorf(`unexpected JSON %s; a znode looks like {"path":"/a","data":{"text":"hello"},"acl":["world:anyone:r"],"version":0}`, wrongType.Value)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the line is truncated")
	case err != nil:
		return err
	case strings.TrimSpace(line[decoder.InputOffset():]) != "":
		return textfile.Explain(errors.New("expected one JSON object per line"), line[decoder.InputOffset():])
	case record.Znodes == nil:
		return d.znode(&record.Znode)
	case *record.Znodes != len(d.ephemeral) || len(d.ephemeral) == 0:
		return fmt.Errorf("the dump should have %d znodes, but has %d; if you have edited it, correct this line", *record.Znodes, len(d.ephemeral))
	}
	d.ended = true
	return nil
}

func (d *dump) header(line string) error {
	var h dumpHeader
	switch err := json.Unmarshal([]byte(line), &h); {
	case strings.TrimSpace(line) == "{":
		return errors.New("expected one JSON object per line; jq needs -c for that")
	case h.Format != dumpFormat:
		return fmt.Errorf(`not the output of quoll dump, whose first line is {"format":%q,...}`, dumpFormat)
	case err != nil:
		return fmt.Errorf(`expected a header such as {"format":%q,"version":%d,"root":"/a"}: %w`,
			dumpFormat, dumpVersion, err)
	case h.Version != dumpVersion:
		return fmt.Errorf("the dump has version %d, but this release reads only version %d", h.Version, dumpVersion)
	case !tree.ValidatePath([]byte(h.Root)):
		return fmt.Errorf("invalid root %q", h.Root)
	}
	d.root = h.Root
	return nil
}

func (d *dump) znode(z *cli.Znode) error {
	_, repeated := d.ephemeral[z.Path]
	parentEphemeral, hasParent := d.ephemeral[path.Dir(z.Path)]
	switch {
	case !tree.ValidatePath([]byte(z.Path)):
		return fmt.Errorf("invalid path %q", z.Path)
	case repeated:
		return fmt.Errorf("%s appears twice", z.Path)
	case z.Path != d.root && !hasParent:
		return fmt.Errorf("%s is not the root, %s, and does not follow its parent", z.Path, d.root)
	case parentEphemeral:
		return fmt.Errorf("the parent of %s is ephemeral", z.Path)
	case z.Data != nil && z.Data.Text != nil && z.Data.Base64 != nil:
		return fmt.Errorf("%s has both text and base64 data", z.Path)
	case z.ACL != nil && len(z.ACL) == 0:
		return fmt.Errorf("the ACL of %s is empty; it needs at least one entry", z.Path)
	}
	creates := uint32(z.Cversion+z.NumChildren) / 2 // cversion also counts deletes, and wraps around
	stored := tree.Znode{Path: []byte(z.Path), ACL: openACL, Creates: int32(creates)}
	if z.Data != nil && z.Data.Text != nil {
		stored.Data = []byte(*z.Data.Text)
	} else if z.Data != nil {
		stored.Data = z.Data.Base64
	}
	var acl []wire.ACL
	for _, entry := range z.ACL {
		a, perms, ok := cutACL(entry)
		if ok {
			a.Perms, ok = wire.ParsePerm(perms)
		}
		if !ok {
			return fmt.Errorf("ACL entry %q: expected SCHEME:ID:PERMS, such as world:anyone:r", entry)
		}
		acl = append(acl, a)
	}
	if acl != nil {
		stored.ACL = wire.AppendACLs(nil, acl)
	} else {
		d.noACL[z.Path] = true
	}
	d.ephemeral[z.Path] = z.EphemeralOwner != "" && z.EphemeralOwner != "0x0"
	if !d.ephemeral[z.Path] {
		d.znodes = append(d.znodes, stored)
	}
	return nil
}

var openACL = wire.AppendACLs(nil, wire.OpenACL)
