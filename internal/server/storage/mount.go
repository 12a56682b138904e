package storage

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
)

// mountOf returns the mount point of the file system that holds dir, for the operator's information.
func mountOf(dir string) string {
	table, _ := os.ReadFile("/proc/self/mounts") // only Linux has it
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	return cmp.Or(innermostMount(string(table), dir), "unknown")
}

// innermostMount returns the longest mount point at or above dir, from a table in fstab format.
func innermostMount(table, dir string) (mount string) {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(table) {
		_, rest, _ := strings.Cut(line, " ")
		point, _, _ := strings.Cut(rest, " ")
		point = unescape.Replace(point)
		if len(point) > len(mount) && strings.HasPrefix(dir+"/", strings.TrimSuffix(point, "/")+"/") {
			mount = point
		}
	}
	return mount
}
