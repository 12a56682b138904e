package cli

import (
	"cmp"
	"runtime"
	"runtime/debug"
	"strings"
)

// The Makefile names the source that it builds from, since Go's own stamp is missing in a worktree of git, and
// switched off in many environments. Both are empty when go build was called by hand.
var (
	Version  string // the newest tag and how far the source has come since, as packaging/version prints it
	Revision string // the commit, with -modified if its tree had been changed
)

// unknownCommit stands for one that nobody has recorded.
const unknownCommit = "unknown"

// VersionCmd prints what the build recorded.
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

// Release names this build for people and packages.
func Release() string {
	if Version != "" {
		return Version
	}
	info, _ := debug.ReadBuildInfo()
	return moduleVersion(info)
}

// moduleVersion is the version of Quoll in a program that the Go command has built: of the main module, or of one
// that another program takes in.
func moduleVersion(info *debug.BuildInfo) string {
	const unnamed = "(devel)" // as the Go command says it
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

// Commit names the source that this program was built from.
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

// stamped finds the commit in what the Go command has recorded of itself.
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
