package quoll_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	// elsewhere matches a section number of a document, with or without a file name: "protocol 12.6", "design.md 3", or
	// in a comment, a bare "(3.3)".
	elsewhere = regexp.MustCompile(`\b(?:[Pp]rotocol|[Dd]esign|zab)(?:\.md)? (?:section )?\d+(?:\.\d+)*\b|//.* \(\d+\.\d+(?:, \d+\.\d+)*\)`)

	// page matches the name of a page of documentation, ruleName that of a rule, a decision, a fault or an example.
	page     = regexp.MustCompile(`[\w-]+\.md\b`)
	ruleName = regexp.MustCompile(`(?:^|[\s("/])([RDNX]\d{1,2})(?:$|[\s),.;:"-])`)

	// defined matches the names that a row of a table, or a paragraph that begins in bold, explains.
	defined = regexp.MustCompile(`(?m)^(?:\| |\*\*)([RDNX]\d+(?:, [RDNX]\d+)*)(?: \||\*\*)`)
)

// citations are the names that code and docs may cite.
type citations struct {
	pages []string // without directories
	rules []string // and decisions, faults and examples
}

// faults returns what text cites and nobody can look up.
func (c *citations) faults(text string) []string {
	faults := elsewhere.FindAllString(text, -1)
	for _, name := range page.FindAllString(text, -1) {
		if !slices.Contains(c.pages, name) {
			faults = append(faults, name)
		}
	}
	for _, m := range ruleName.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(c.rules, m[1]) {
			faults = append(faults, m[1])
		}
	}
	return faults
}

// Whatever code and docs cite is in the repository: pages by their names, rules as docs/study/RULES.md and
// docs/study/SIMULATOR.md explain them.
func TestCitations(t *testing.T) {
	listing, err := exec.Command("git", "ls-files", "--cached", "--others", "--exclude-standard", "*.go", "*.md", "*.trace", "*.scenario").Output()
	if err != nil {
		t.Skip("not a checkout of git: ", err)
	}
	files := strings.Fields(string(listing))
	texts := make(map[string]string)
	c := citations{pages: []string{"table.md"}} // a result of make bench
	for _, file := range files {
		text, err := os.ReadFile(file)
		if os.IsNotExist(err) {
			continue // deleted and not committed yet
		}
		require.NoError(t, err)
		texts[file] = string(text)
		if path.Ext(file) == ".md" {
			c.pages = append(c.pages, path.Base(file))
		}
	}
	for _, m := range defined.FindAllStringSubmatch(texts["docs/study/RULES.md"]+texts["docs/study/SIMULATOR.md"], -1) {
		c.rules = append(c.rules, strings.Split(m[1], ", ")...)
	}
	for file, text := range texts {
		if file != "docs_test.go" {
			for _, fault := range c.faults(text) {
				t.Errorf("%s cites %q, which is not in the repository: say the fact itself, or explain the name in docs/study/RULES.md", file, fault)
			}
		}
	}

	require.Equal(t, []string{"protocol 12.6", "zab.md 1.8", "// deep down (3.3, 4.1)", "zab.md", "R99", "N99"},
		c.faults("// (R32, protocol 12.6) as in docs/study/RULES.md, zab.md 1.8 (R99, N4)\n// N99\n// deep down (3.3, 4.1)."))
}

// notSource matches the directories that hold build output or the files of tools.
var notSource = regexp.MustCompile(`^(?:bin|build|\..+)$|(?:^|/)node_modules$`)

// pages returns every Markdown file of the source tree by its path.
func pages(t *testing.T) map[string]string {
	t.Helper()
	texts := make(map[string]string)
	err := fs.WalkDir(os.DirFS("."), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && notSource.MatchString(name):
			return fs.SkipDir
		case path.Ext(name) == ".md":
			text, err := os.ReadFile(name)
			texts[name] = string(text)
			return err
		}
		return nil
	})
	require.NoError(t, err)
	require.Contains(t, texts, "docs/operate/INSTALL.md", "the walk has missed the manual")
	return texts
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	noSlug  = regexp.MustCompile(`[^\w\- ]`)
)

// slug is what GitHub makes of a heading, to link to it.
func slug(heading string) string {
	return strings.ReplaceAll(noSlug.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// Every link from one page to a file, or to a heading, finds it.
func TestLinks(t *testing.T) {
	texts := pages(t)
	for name, text := range texts {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, section, _ := strings.Cut(m[1], "#")
			target := name
			if file != "" {
				target = path.Join(path.Dir(name), file)
				if _, err := os.Stat(target); err != nil {
					t.Errorf("%s links to %s: %v", name, m[1], err)
				}
			}
			if section == "" {
				continue
			}
			if !slices.ContainsFunc(heading.FindAllStringSubmatch(texts[target], -1), func(h []string) bool { return slug(h[1]) == section }) {
				t.Errorf("%s links to %s, and %s has no such heading", name, m[1], target)
			}
		}
	}
}

// What docs/study/LEARN.md has its reader change is in the code as it is shown, once.
func TestChangeToLearnFrom(t *testing.T) {
	_, diff, found := strings.Cut(pages(t)["docs/study/LEARN.md"], "```diff\n--- ")
	require.True(t, found)
	diff, _, _ = strings.Cut(diff, "```")
	lines := strings.Split(diff, "\n")
	code, err := os.ReadFile(lines[0])
	require.NoError(t, err)
	require.Equal(t, byte('-'), lines[1][0])
	require.Equal(t, 1, strings.Count(string(code), lines[1][1:]+"\n"), lines[1])
}

// The README stays short enough to be read whole.
func TestReadmeSize(t *testing.T) {
	require.LessOrEqual(t, len(pages(t)["README.md"]), 7_000, "shorten README.md, or move a topic to docs/")
}

// Every page of the manual is linked from the index of its directory, and every index from the
// manual's index and from the README.
func TestIndexesListEveryPage(t *testing.T) {
	texts := pages(t)
	requireLink := func(index, name string) {
		for _, m := range link.FindAllStringSubmatch(texts[index], -1) {
			if path.Join(path.Dir(index), m[1]) == name {
				return
			}
		}
		t.Errorf("%s does not link to %s", index, name)
	}
	for name := range texts {
		switch {
		case !strings.HasPrefix(name, "docs/"):
		case name == "docs/README.md":
			requireLink("README.md", name)
		case path.Base(name) == "README.md":
			requireLink("README.md", name)
			requireLink("docs/README.md", name)
		default:
			requireLink(path.Join(path.Dir(name), "README.md"), name)
		}
	}
}

// The patches of the worked example in docs/study/EXPLORE.md fit the code.
func TestPatchesApply(t *testing.T) {
	if exec.Command("git", "rev-parse").Run() != nil {
		t.Skip("not a checkout of git")
	}
	patches, err := filepath.Glob("docs/studies/*.patch")
	require.NoError(t, err)
	require.NotEmpty(t, patches)
	for _, patch := range patches {
		if exec.Command("git", "apply", "--check", "--reverse", patch).Run() != nil { // a reader may have applied it
			out, failed := exec.Command("git", "apply", "--check", patch).CombinedOutput()
			require.NoError(t, failed, "%s", out)
		}
	}
}

// A checkout on Windows, where Git converts line ends by default, has the same bytes as any other.
func TestLineEndsAreNotConverted(t *testing.T) {
	files := []string{"packaging/docker/entrypoint", "transport/admin/page/page.js", "secure/testdata/cert.pem"}
	out, err := exec.Command("git", append([]string{"check-attr", "text"}, files...)...).Output()
	if err != nil {
		t.Skip("not a checkout of git: ", err)
	}
	require.Equal(t, len(files), strings.Count(string(out), ": text: unset\n"), "%s", out)
}
