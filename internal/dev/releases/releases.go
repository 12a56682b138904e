// Package releases reads packaging/releases, the list of the published releases.
package releases

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// List has at least one release.
type List struct {
	Names   []string          // oldest first
	Commits map[string]string // by name
}

// Read returns the list in the source tree at root.
func Read(root string) (List, error) {
	file := filepath.Join(root, "packaging", "releases")
	text, err := os.ReadFile(file)
	if err != nil {
		return List{}, err
	}

	list := List{Commits: map[string]string{}}
	for line := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n") {
		fields := strings.Fields(line)
		if len(fields) != 2 {
			return List{}, fmt.Errorf("%s: invalid line %q: want NAME COMMIT", file, line)
		}
		list.Names = append(list.Names, fields[0])
		list.Commits[fields[0]] = fields[1]
	}
	return list, nil
}

// Latest returns the name of the newest release.
func (l List) Latest() string { return l.Names[len(l.Names)-1] }
