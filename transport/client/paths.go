package client

import (
	"slices"
	"strings"

	"quoll/transport/wire"
)

// This file implements Options.Root. Callers use paths relative to the root; servers get full paths.

// ValidPath reports whether path is absolute and has no empty, "." or ".." component. Servers also
// reject some characters, such as control characters.
func ValidPath(path string) bool {
	rest, absolute := strings.CutPrefix(path, "/")
	for name := range strings.SplitSeq(rest, "/") {
		if name == "" || name == "." || name == ".." {
			return path == "/"
		}
	}
	return absolute
}

// confine rejects a path that may not name a znode under the root. Without a root, the server
// validates paths.
func (c *Client) confine(op wire.Op, path string) error {
	whole := path
	switch op {
	case wire.OpAuth, wire.OpCloseSession, wire.OpMulti, wire.OpMultiRead, wire.OpSync, wire.OpWhoAmI:
		return nil // the path is absent or ignored
	case wire.OpCreate, wire.OpCreate2, wire.OpCreateTTL, wire.OpGetEphemerals:
		whole += "0" // it may be a prefix
	default: // the path is complete
	}
	if c.opts.Root == "" || ValidPath(whole) {
		return nil
	}
	return &Error{Op: op, Path: path, Code: wire.BadArguments}
}

// createPath is fullPath for a create. A sequential "/" names a child of the root, not a sibling.
func (c *Client) createPath(path string, mode wire.CreateMode) []byte {
	if mode.Sequential() {
		return []byte(c.opts.Root + path)
	}
	return c.fullPath(path)
}

// fullPath returns the path on the server.
func (c *Client) fullPath(path string) []byte {
	if path == "/" && c.opts.Root != "" {
		return []byte(c.opts.Root)
	}
	return append([]byte(c.opts.Root), path...)
}

// relativePath returns the path relative to the root.
func (c *Client) relativePath(path string) string {
	rest, found := strings.CutPrefix(path, c.opts.Root)
	switch {
	case !found || c.opts.Root == "":
		return path
	case rest == "":
		return "/"
	case rest[0] != '/': // a sibling of the root
		return path
	}
	return rest
}

// fullPathOps returns the operations of a multi with full paths.
func (c *Client) fullPathOps(ops []wire.MultiOp) []wire.MultiOp {
	if c.opts.Root == "" {
		return ops
	}
	ops = slices.Clone(ops)
	for i := range ops {
		if path := string(ops[i].Path); ops[i].Op == wire.OpDelete {
			ops[i].Path = c.deletePath(path, true)
		} else {
			ops[i].Path = c.createPath(path, ops[i].Flags)
		}
	}
	return ops
}

// deletePath is fullPath for a delete. A client must not delete its root, so "/" stays as it is and the server refuses it.
func (c *Client) deletePath(path string, multi bool) []byte {
	if path == "/" && (!multi || !c.opts.MultiDeletesRoot) {
		return []byte(path)
	}
	return c.fullPath(path)
}
