// Package stamp names the release and the commit of this build, for the commands and the server.
package stamp

import (
	"runtime/debug"
	"strings"
)

// release is the release that this source is, or will become. packaging/version reads this line.
const release = "v0.12.0"

// These are empty unless the Makefile has passed them. Only main sets them, before anything else
// runs.
var (
	Version  string // the release and the build, as packaging/version prints them
	Revision string // the commit that the program was built from
)

// Release returns the version of this build.
func Release() string {
	if Version != "" {
		return Version
	}
	info, _ := debug.ReadBuildInfo()
	return moduleVersion(info)
}

// moduleVersion returns the version of the quoll module in a Go binary, whether it is the main
// module or a dependency. Without a tag the Go command knows none, and the result is release.
func moduleVersion(info *debug.BuildInfo) string {
	if info == nil {
		return release
	}
	for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if m.Path != "quoll" {
			continue
		}
		if m.Replace != nil {
			m = m.Replace
		}
		if strings.HasPrefix(m.Version, "v") && !strings.HasPrefix(m.Version, "v0.0.0") {
			return m.Version
		}
	}
	return release
}
