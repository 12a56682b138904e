package cli

import (
	"fmt"
	"strings"
)

// ZnodePath is an argument that names a znode.
type ZnodePath string

// String returns the path as servers take it.
func (p ZnodePath) String() string { return string(p) }

// UnmarshalText is called by the command line's parser.
func (p *ZnodePath) UnmarshalText(text []byte) error {
	clean, err := CleanPath(string(text), false)
	*p = ZnodePath(clean)
	return err
}

// CleanPath reads a path as people type it: the slash in front may be missing, and there may be one behind. A name
// that the server is to complete may be empty: then the slash behind has its meaning.
func CleanPath(path string, sequential bool) (string, error) {
	names := strings.Split(strings.TrimPrefix(path, "/"), "/")
	if last := len(names) - 1; names[last] == "" && !sequential {
		names = names[:last]
	}
	for i, name := range names {
		switch {
		case name == "" && (i < len(names)-1 || !sequential):
			return "", fmt.Errorf("%q is no path of a znode: there is an empty name between two slashes", path)
		case name == "." || name == "..":
			return "", fmt.Errorf("%q is no path of a znode: there is no %s, paths begin at the root", path, name)
		case strings.ContainsRune(name, 0):
			return "", fmt.Errorf("%q is no path of a znode: it has a null character", path)
		}
	}
	return "/" + strings.Join(names, "/"), nil
}

// ConfigPath is the znode that lists the members of the ensemble.
const ConfigPath = "/zookeeper/config"
