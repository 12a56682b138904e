package cli

import (
	"fmt"
	"strings"
)

// ZnodePath is an argument that names a znode.
type ZnodePath string

// String returns the normalized path.
func (p ZnodePath) String() string { return string(p) }

// UnmarshalText is called by the command line's parser.
func (p *ZnodePath) UnmarshalText(text []byte) error {
	clean, err := CleanPath(string(text), false)
	*p = ZnodePath(clean)
	return err
}

// CleanPath normalizes a typed path, which may lack the leading slash or have a trailing one. For a
// sequential znode the trailing slash is kept, because the server completes the empty name.
func CleanPath(path string, sequential bool) (string, error) {
	names := strings.Split(strings.TrimPrefix(path, "/"), "/")
	if last := len(names) - 1; names[last] == "" && !sequential {
		names = names[:last]
	}
	for i, name := range names {
		switch {
		case name == "" && (i < len(names)-1 || !sequential):
			return "", fmt.Errorf("invalid znode path %q: empty name between two slashes", path)
		case name == "." || name == "..":
			return "", fmt.Errorf("invalid znode path %q: %s is not allowed, paths are absolute", path, name)
		case strings.ContainsRune(name, 0):
			return "", fmt.Errorf("invalid znode path %q: contains a null character", path)
		}
	}
	return "/" + strings.Join(names, "/"), nil
}

// ConfigPath is the znode that lists the members of the ensemble.
const ConfigPath = "/zookeeper/config"
