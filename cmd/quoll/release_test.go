package main

import (
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The program has code for poisoning only if it is built with that tag. This test's executable links
// the whole program, and its tables name every function that contributes an instruction, even an
// inlined one. `make poison` runs the test with the tag, to show that the search finds such code.
func TestReleaseOverwritesNoMemory(t *testing.T) {
	if testing.CoverMode() != "" {
		t.Skip("coverage adds instructions to empty functions")
	}
	t.Logf("main is at %p", main) // a use of main, without which the linker would drop the program
	name, err := os.Executable()
	require.NoError(t, err)
	program, err := os.ReadFile(name)
	require.NoError(t, err)
	require.True(t, regexp.MustCompile(`\x00quoll/tree\.\(\*Tree\)\.Apply\x00`).Match(program), "the server is not linked")

	var found []string
	for _, function := range regexp.MustCompile(`\x00quoll/[\w/.()*\[\]]*[Pp]oison[\w.]*`).FindAll(program, -1) {
		found = append(found, string(function[1:]))
	}
	if hasTag(t, "poison") {
		require.Subset(t, found, []string{"quoll/tree/poison.Fill", "quoll/tree/slab.Poison"})
	} else {
		require.Empty(t, found)
	}
}

// hasTag asks the build information, because a wrong poison.Enabled must not excuse itself.
func hasTag(t *testing.T, tag string) bool {
	info, ok := debug.ReadBuildInfo()
	require.True(t, ok)
	return slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), tag)
	})
}
