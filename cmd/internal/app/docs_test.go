package app

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/testcmd"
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

// words splits a command line as a shell does, as far as the docs need it.
func words(line string) (all []string) {
	for _, m := range regexp.MustCompile(`#.*|'([^']*)'|[^\s'#]+`).FindAllStringSubmatch(line, -1) {
		switch m[0][0] {
		case '#':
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
	pages, err := filepath.Glob("../../../docs/*.md")
	require.NoError(t, err)
	var lines []string
	for _, page := range append(pages, "../../../README.md") {
		lines = append(lines, documented(t, page)...)
	}
	require.Greater(t, len(lines), 20)
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll("build/zookeeper", 0o755)) // what `make` has put there
	for _, line := range lines {
		var commands commandLine
		parser, err := kong.New(&commands, kong.Bind(&cli.Console{}), testcmd.Variables())
		require.NoError(t, err)
		_, err = parser.Parse(arrange(words(line)))
		require.NoError(t, err, line)
	}
}
