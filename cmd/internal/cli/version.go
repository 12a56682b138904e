package cli

import (
	"cmp"
	"runtime"
	"runtime/debug"
	"strings"
)

// Version and Revision come from the Makefile, because Go's own VCS stamp is missing in a git
// worktree and disabled in many environments. Both are empty after a plain go build.
var (
	Version  string // the latest tag and the distance from it, as packaging/version prints them
	Revision string // the commit, followed by -modified if the tree had uncommitted changes
)

// unknownCommit is reported when the build recorded no commit.
const unknownCommit = "unknown"

// VersionCmd prints the version, the commit and the Go version.
type VersionCmd struct{}

// Examples implements Command.
func (VersionCmd) Examples() string { return "quoll version" }

// Run performs the command.
func (VersionCmd) Run(c *Console) error {
	words := []string{"quoll", Release()}
	if from := Commit(); from != unknownCommit {
		words = append(words, from)
	}
	return c.Printf("%s %s\n", strings.Join(words, " "), runtime.Version())
}

// Release returns the version of this build.
func Release() string {
	if Version != "" {
		return Version
	}
	info, _ := debug.ReadBuildInfo()
	return moduleVersion(info)
}

// moduleVersion returns the version of the quoll module in a Go binary, whether it is the main
// module or a dependency.
func moduleVersion(info *debug.BuildInfo) string {
	const unnamed = "(devel)" // the Go command's spelling
	if info == nil {
		return unnamed
	}
	for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if m.Path != "quoll" {
			continue
		}
		if m.Replace != nil {
			m = m.Replace
		}
		return cmp.Or(m.Version, unnamed)
	}
	return unnamed
}

// Commit returns the commit that this binary was built from.
func Commit() string {
	if hash, modified := strings.CutSuffix(Revision, "-modified"); modified {
		return hash + ", with changes"
	}
	if Revision != "" {
		return Revision
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return unknownCommit
	}
	return stamped(info.Settings)
}

// stamped returns the commit from the Go command's VCS stamp.
func stamped(settings []debug.BuildSetting) string {
	hash, changes := unknownCommit, ""
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			hash = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			changes = ", with changes"
		}
	}
	return hash + changes
}
