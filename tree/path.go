package tree

import (
	"bytes"
	"cmp"
	"unicode/utf8"
)

// The znodes that every tree starts with. No transaction creates them, and none may delete them.
const (
	rootPath   = "/"
	zkPath     = "/zookeeper"
	quotaPath  = "/zookeeper/quota"
	configPath = "/zookeeper/config"
)

// ValidatePath reports whether path is a valid znode path. It must start with '/', must not end
// with one unless it is the root, and must contain no empty, "." or ".." component and no character
// that ZooKeeper forbids. For a create, this applies to the final path, including any sequence
// number; before that, only CheckPath applies.
func ValidatePath(path []byte) bool {
	if len(path) == 0 || path[0] != '/' {
		return false
	}
	if len(path) == 1 {
		return true
	}

	start := 1 // of the component being read
	for i := 1; i < len(path); {
		c := path[i]
		switch {
		case c == '/':
			if !validComponent(path[start:i]) {
				return false
			}
			i++
			start = i
		case c < utf8.RuneSelf:
			if c < 0x20 || c == 0x7F {
				return false
			}
			i++
		default:
			r, n := utf8.DecodeRune(path[i:])
			if !validRune(r) {
				return false
			}
			i += n
		}
	}
	return validComponent(path[start:])
}

func validComponent(name []byte) bool {
	switch len(name) {
	case 0:
		return false
	case 1:
		return name[0] != '.'
	case 2:
		return name[0] != '.' || name[1] != '.'
	}
	return true
}

// validRune checks a character outside ASCII. ZooKeeper looks at UTF-16 code units, so all that
// takes a pair of surrogates is forbidden, emoji among it. Bytes that are not UTF-8 decode to
// U+FFFD, in Java as in Go, and fall with the last block.
func validRune(r rune) bool {
	switch {
	case r <= 0x9F: // C1 controls
		return false
	case r >= 0xD800 && r <= 0xF8FF: // surrogates, private use
		return false
	case r >= 0xFFF0: // specials, and everything beyond the basic plane
		return false
	}
	return true
}

// CheckPath is the weaker check that a write undergoes before the tree is consulted: the path must
// contain a '/' and no NUL. A failure results in BadArguments, whereas a path that only
// ValidatePath rejects may fail with NoNode or NoAuth first.
func CheckPath(path []byte) bool {
	return bytes.IndexByte(path, '/') >= 0 && bytes.IndexByte(path, 0) < 0
}

// Split splits a path that satisfies CheckPath at its last '/'. The parent of "/a" is "/", as is
// the parent of "/", whose name is empty. The name is also empty if path ends with '/', which a
// sequential create may complete. Both results alias path.
func Split(path []byte) (parent, name []byte) {
	i := bytes.LastIndexByte(path, '/')
	if i <= 0 {
		return path[:i+1], path[i+1:]
	}
	return path[:i], path[i+1:]
}

// Reserved reports whether path is one of the znodes that cannot be deleted.
func Reserved(path []byte) bool {
	switch string(path) {
	case rootPath, zkPath, quotaPath, configPath:
		return true
	}
	return false
}

// DepthFirst orders paths so that each znode is followed by its descendants.
func DepthFirst(a, b string) int {
	for i := range min(len(a), len(b)) {
		switch {
		case a[i] == b[i]:
		case a[i] == '/':
			return -1
		case b[i] == '/':
			return 1
		default:
			return cmp.Compare(a[i], b[i])
		}
	}
	return cmp.Compare(len(a), len(b))
}
