package course

import (
	"encoding/json"
	"fmt"
	"go/format"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var stages = []string{"broadcast", "discovery", "synchronization", "crashes"}

// isSolution reports whether a file of a generated directory is one that students may change.
func isSolution(file string) bool {
	return !strings.Contains(file, "/") && strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go")
}

// offline returns an environment in which the go command has no way to download anything.
func offline(flags string) []string {
	flags = os.Getenv("GOFLAGS") + " " + flags // to share the build cache
	return append(os.Environ(), "GOPROXY=off", "GOWORK=off", "GOFLAGS=-trimpath -buildvcs=false "+flags)
}

type result struct{ Stage, Status, Rule, Message, Report string }

// goTool runs the go command in a generated directory.
func goTool(t *testing.T, dir string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Env = dir, offline("")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func readResults(t *testing.T, file, output string) []result {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err, output)
	var all struct{ Stages []result }
	require.NoError(t, json.Unmarshal(text, &all))
	return all.Stages
}

func TestTheEmptyDirectoryFails(t *testing.T) {
	dir, files := t.TempDir(), Files(false)
	require.NoError(t, Write(dir, files))
	require.ErrorContains(t, Write(dir, files), "is not empty")
	for _, name := range stageFiles {
		formatted, err := format.Source([]byte(files[name]))
		require.NoError(t, err)
		require.Equal(t, string(formatted), files[name])
		require.NotRegexp(t, `(?m)^\t[^/]`, files[name], "no statement of the solution is left")
	}
	require.NotContains(t, files, "short_test.go", "with it, -short would pass without grading")

	if testing.Short() {
		t.Skip("compiles a submission")
	}
	out, err := goTool(t, dir, "test", "-vet=all", "-results=results.json")
	require.Error(t, err)
	got := readResults(t, filepath.Join(dir, "results.json"), out)
	require.Equal(t, []result{
		{"broadcast", "failed", "progress", "A has a quorum and no message is in flight, yet it has not delivered x", got[0].Report},
		{Stage: "discovery", Status: "skipped"},
		{Stage: "synchronization", Status: "skipped"},
		{Stage: "crashes", Status: "skipped"},
	}, got)
	require.Contains(t, out, "   1  A gets the write x from a client.")
	require.Contains(t, out, "   1  ●  A gets the write x")
}

// solutions holds several solutions in one module, so that they share one test binary.
type solutions struct {
	files map[string]string
	tests []string
}

// add adds a solution, and returns the name of the test that grades it.
func (s *solutions) add(files map[string]string) string {
	name := fmt.Sprintf("S%d", len(s.tests))
	for file, text := range files {
		if isSolution(file) {
			s.files[name+"/"+file] = text
		}
	}
	s.tests = append(s.tests, name)
	return "Test" + name
}

// build returns a function that grades some stages of a solution.
func (s *solutions) build(t *testing.T) func(t *testing.T, test string, stages []string) []result {
	t.Helper()
	var imports, tests strings.Builder
	for _, name := range s.tests {
		fmt.Fprintf(&imports, "import %s \"zab/%[1]s\"\n", name)
		for _, stage := range stages {
			fmt.Fprintf(&tests, "func Test%s%s(t *testing.T) { grader.Test(t, %[2]q, %[1]s.New) }\n", name, stage)
		}
	}
	s.files["grade_test.go"] = "package zab\nimport \"testing\"\nimport \"zab/internal/grader\"\n" + imports.String() + tests.String()
	dir := t.TempDir()
	require.NoError(t, Write(dir, s.files))
	out, err := goTool(t, dir, "test", "-c", "-vet=off", "-o", "grade.exe")
	require.NoError(t, err, out)
	out, err = goTool(t, dir, "test", "-c", "-vet=off", "-tags=five", "-o", "five.exe")
	require.NoError(t, err, out)
	t.Setenv("ZAB_GRADER_FIVE", filepath.Join(dir, "five.exe"))
	return func(t *testing.T, test string, stages []string) []result {
		t.Helper()
		file := filepath.Join(t.TempDir(), "results.json")
		pattern := "^" + test + "(" + strings.Join(stages, "|") + ")$"
		output, _ := exec.CommandContext(t.Context(), filepath.Join(dir, "grade.exe"), "-test.run", pattern, "-results", file).CombinedOutput()
		t.Logf("%s", output)
		return readResults(t, file, string(output))
	}
}

// edited returns the files after a mistake. Each edit applies to the first file that has its text.
func (m *mistake) edited(t *testing.T, files map[string]string) map[string]string {
	t.Helper()
	files = maps.Clone(files)
	names := append(slices.Clone(stageFiles), "server.go")
	for edit := range slices.Chunk(m.edits, 2) {
		i := slices.IndexFunc(names, func(name string) bool { return strings.Contains(files[name], edit[0]) })
		require.GreaterOrEqual(t, i, 0, "%s: the textbook does not contain %q", m.name, edit[0])
		files[names[i]] = strings.Replace(files[names[i]], edit[0], edit[1], 1)
	}
	return files
}

// The textbook's own solution is graded by the tests of its package.
func TestSolutions(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles and grades dozens of solutions")
	}
	textbook := Files(true)
	all := solutions{files: maps.Clone(textbook)}
	right := map[string]string{}
	for _, name := range []string{"paxos_style", "pseudocode"} {
		right[name] = all.add(map[string]string{"replica.go": readFile(t, "testdata/"+name+".go.txt")})
	}
	var wrong []string
	for _, m := range mistakes {
		wrong = append(wrong, all.add(m.edited(t, textbook)))
	}
	counter := mistake{name: "counts in a package variable", edits: []string{
		"// onAck runs", "var acks int\n\n// onAck runs",
		" && l.hasQuorum(accepted)", " && accepted(l.followers[from]) && acks == 2",
		"m Ack) {\n", "m Ack) {\nacks++\n",
	}}
	global := all.add(counter.edited(t, textbook))
	var partial []string
	for done := 1; done < len(stages); done++ {
		files := Files(false)
		for _, name := range stageFiles[:done] {
			files[name] = textbook[name]
		}
		files["crashes.go"] += "func (*Server) save(string, any) {}\n"
		partial = append(partial, all.add(files))
	}
	grade := all.build(t)

	t.Run("a stage needs no later one", func(t *testing.T) {
		for i, test := range partial {
			got := grade(t, test, stages[i:i+2])
			require.Equal(t, []string{"passed", "failed"}, []string{got[0].Status, got[1].Status}, stages[i])
		}
	})

	t.Run("a package variable is pointed out", func(t *testing.T) {
		require.Contains(t, grade(t, global, stages[:1])[0].Report, "Look for a package variable")
	})

	for name, test := range right {
		t.Run(name+" passes", func(t *testing.T) {
			for i, r := range grade(t, test, stages) {
				require.Equal(t, result{Stage: stages[i], Status: "passed"}, r)
			}
		})
	}
	for i, m := range mistakes {
		t.Run(m.name, func(t *testing.T) {
			run := stages[:slices.Index(stages, m.stage)+1]
			if m.stage == "crashes" { // the earlier stages never read the disk, and take seconds
				run = run[len(run)-1:]
			}
			got := grade(t, wrong[i], run)
			require.Len(t, got, len(run))
			last := got[len(got)-1]
			require.Equal(t, []string{"failed", m.rule}, []string{last.Status, last.Rule})
			require.Contains(t, last.Message, m.message)
			require.NotContains(t, last.Report, "package variable")
		})
	}
}
