package disk

import (
	"os"
	"strings"
)

// Entry is a line of the mount table.
type Entry struct{ Source, Dir string }

// MountTable returns the mounts that this process sees. Only Linux has any.
func MountTable() (all []Entry) {
	text, _ := os.ReadFile("/proc/self/mounts")
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(string(text)) {
		fields := strings.Split(line, " ")
		all = append(all, Entry{Source: fields[0], Dir: unescape.Replace(fields[1])})
	}
	return all
}
