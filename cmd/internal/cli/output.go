package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"quoll/transport/wire"
)

// JSON prints a value as one indented document.
func (c *Console) JSON(v any) error {
	e := json.NewEncoder(Inert(c.Out))
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// JSONLine prints a value on one line, for streaming output.
func (c *Console) JSONLine(v any) error {
	e := json.NewEncoder(Inert(c.Out))
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// Listing is the JSON output of ls.
type Listing struct {
	Path      string   `json:"path"`
	Recursive bool     `json:"recursive"`
	Names     []string `json:"names"`
	Stat      *Znode   `json:"stat,omitempty"`
}

// Znode is a znode in JSON output. Zxids and session IDs are hexadecimal strings because they
// exceed the precision of a JSON number.
type Znode struct {
	Path           string     `json:"path"`
	Data           *znodeData `json:"data,omitempty"`
	ACL            []string   `json:"acl,omitempty"`
	Czxid          string     `json:"czxid"`
	Mzxid          string     `json:"mzxid"`
	Pzxid          string     `json:"pzxid"`
	Ctime          time.Time  `json:"ctime"`
	Mtime          time.Time  `json:"mtime"`
	Version        int32      `json:"version"`
	Cversion       int32      `json:"cversion"`
	Aversion       int32      `json:"aversion"`
	EphemeralOwner string     `json:"ephemeralOwner"`
	DataLength     int32      `json:"dataLength"`
	NumChildren    int32      `json:"numChildren"`
}

// znodeData holds data as text if it is valid UTF-8 and as base64 otherwise. Both are null for null
// data.
type znodeData struct {
	Text   *string `json:"text"`
	Base64 []byte  `json:"base64,omitempty"`
}

// NewZnode converts a Stat for JSON output.
func NewZnode(path string, s wire.Stat) *Znode {
	return &Znode{
		Path: path, Czxid: s.Czxid.String(), Mzxid: s.Mzxid.String(), Pzxid: s.Pzxid.String(),
		Ctime: time.UnixMilli(s.Ctime).UTC(), Mtime: time.UnixMilli(s.Mtime).UTC(),
		Version: s.Version, Cversion: s.Cversion, Aversion: s.Aversion,
		EphemeralOwner: Hex(uint64(s.EphemeralOwner)), DataLength: s.DataLength, NumChildren: s.NumChildren,
	}
}

// WithData adds the data and returns z.
func (z *Znode) WithData(data []byte) *Znode {
	z.Data = &znodeData{}
	switch {
	case data == nil:
	case utf8.Valid(data):
		text := string(data)
		z.Data.Text = &text
	default:
		z.Data.Base64 = data
	}
	return z
}

// WithACL adds the ACL and returns z.
func (z *Znode) WithACL(acl []wire.ACL) *Znode {
	for _, a := range acl {
		z.ACL = append(z.ACL, a.Text())
	}
	return z
}

// Hex formats a zxid or session ID.
func Hex(n uint64) string { return fmt.Sprintf("%#x", n) }

// StatText formats a Stat with the labels of ZooKeeper's shell, which scripts rely on.
func StatText(s wire.Stat) string { return statText(s, time.UTC) }

// LocalStatText is StatText in the local time zone, as ZooKeeper's shell prints it.
func LocalStatText(s wire.Stat) string { return statText(s, time.Local) }

func statText(s wire.Stat, zone *time.Location) string {
	var b strings.Builder
	when := func(ms int64) string { return time.UnixMilli(ms).In(zone).Format("Mon Jan 02 15:04:05 MST 2006") }
	fmt.Fprintf(&b, "cZxid = %v\n", s.Czxid)
	fmt.Fprintf(&b, "ctime = %s\n", when(s.Ctime))
	fmt.Fprintf(&b, "mZxid = %v\n", s.Mzxid)
	fmt.Fprintf(&b, "mtime = %s\n", when(s.Mtime))
	fmt.Fprintf(&b, "pZxid = %v\n", s.Pzxid)
	fmt.Fprintf(&b, "cversion = %d\n", s.Cversion)
	fmt.Fprintf(&b, "dataVersion = %d\n", s.Version)
	fmt.Fprintf(&b, "aclVersion = %d\n", s.Aversion)
	fmt.Fprintf(&b, "ephemeralOwner = %#x\n", uint64(s.EphemeralOwner))
	fmt.Fprintf(&b, "dataLength = %d\n", s.DataLength)
	fmt.Fprintf(&b, "numChildren = %d\n", s.NumChildren)
	return b.String()
}
