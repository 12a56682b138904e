package app

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// documented are the command lines of a page: indented lines that begin with quoll or bin/quoll, a backslash at the end taking in
// the next one.
func documented(t *testing.T, page string) (lines []string) {
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	whole := regexp.MustCompile(`\\\n\s*`).ReplaceAllString(string(text), " ")
	for line := range strings.Lines(whole) {
		if rest, found := strings.CutPrefix(strings.Replace(line, "    bin/", "    ", 1), "    quoll "); found {
			lines = append(lines, strings.TrimSpace(rest))
		}
	}
	return lines
}

// words splits a command line as a shell does, up to a comment, an operator or a redirection.
func words(line string) (all []string) {
	for _, m := range regexp.MustCompile(`#.*|'([^']*)'|[^\s'#]+`).FindAllStringSubmatch(line, -1) {
		switch m[0][0] {
		case '#', '|', '>', '<', '&':
			return all
		case '\'':
			all = append(all, m[1])
		default:
			all = append(all, m[0])
		}
	}
	return all
}

// Every command line in README and docs is one that the program understands.
func TestDocumentedCommands(t *testing.T) {
	lines := documented(t, "../../../README.md")
	for _, dir := range []string{"docs", "cmd", "jepsen"} { // contributors' pages are next to the code
		err := filepath.WalkDir(filepath.Join("../../..", dir), func(page string, _ fs.DirEntry, err error) error {
			if err == nil && filepath.Ext(page) == ".md" {
				lines = append(lines, documented(t, page)...)
			}
			return err
		})
		require.NoError(t, err)
	}
	require.Greater(t, len(lines), 100, "the walk has missed the manual")
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll("build/zookeeper", 0o755)) // what `make` has put there
	require.NoError(t, os.Mkdir("DIR", 0o755))                // a directory of the reader's choice
	require.NoError(t, os.MkdirAll("build/known-bugs/zookeeper-3.9.1", 0o755))
	for _, line := range lines {
		_, err := parse(words(line), &cli.Console{})
		require.NoError(t, err, line)
	}
}

// Every command's help ends with examples, and each example parses as that command.
func TestExamples(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll("build/zookeeper", 0o755))
	for _, command := range model().Leaves(false) {
		help := clitest.Invoke(t, "", "help", command.Name)
		require.Zero(t, help.Code, help.Err)
		_, text, _ := strings.Cut(help.Out, "\nExamples:\n")
		require.Contains(t, text, "  quoll "+command.Name, "%s needs an Examples method: see cli.Command", command.Name)
		for line := range strings.Lines(text) {
			args := words(line)
			if len(args) == 0 {
				continue // a comment
			}
			require.Equal(t, "quoll", args[0], line)
			if args[1] == "help" { // arrange would turn it into --help, which exits
				require.Zero(t, clitest.Invoke(t, "", args[1:]...).Code, line)
				continue
			}
			parsed, err := parse(args[1:], &cli.Console{})
			require.NoError(t, err, line)
			require.Equal(t, command.Name, parsed.Selected().Name, line)
		}
	}
}

// The help lists each visible command under the heading of its group.
func TestHelpShowsGroups(t *testing.T) {
	help := clitest.Invoke(t, "", "help").Out
	for _, command := range model().Leaves(true) {
		require.NotNil(t, command.Group, command.Name)
		_, section, _ := strings.Cut(help, "\n"+command.Group.Title)
		section, _, _ = strings.Cut(section, "\n\n")
		require.Contains(t, section, "\n  "+command.Name+" ")
	}
}
