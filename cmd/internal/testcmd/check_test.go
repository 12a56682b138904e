package testcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

func TestCheckExitCodes(t *testing.T) {
	const written = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n"
	for text, code := range map[string]int{written + "1 :ok :read 1": 0, written + "1 :ok :read 2": 1, written + "1 :ok": 2, written: 3} {
		require.Equal(t, code, clitest.Invoke(t, text, "check", "--model", "register", "-").Code, text)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "history.txt")
	require.NoError(t, os.WriteFile(file, []byte(written+`1 :ok :read "<b>"`), 0o600))
	require.Equal(t, 1, clitest.Invoke(t, written, "check", "--model", "register", file, "-").Code, "invalid outranks inconclusive")
	require.Equal(t, 2, clitest.Invoke(t, "", "check", "--model", "register", "--html", file, file).Code)
	require.Equal(t, 1, clitest.Invoke(t, "", "check", "--model", "register", "--html", filepath.Join(dir, "r.html"), file).Code)
	require.Contains(t, clitest.ReadFile(t, dir, "r.html"), "&lt;b&gt;")
}

// A malformed history neither hides the verdicts of the others nor leaves an earlier JUnit file.
func TestCheckContinuesAfterMalformedHistory(t *testing.T) {
	dir := t.TempDir()
	empty, junit := filepath.Join(dir, "empty.edn"), filepath.Join(dir, "new", "junit.xml")
	require.NoError(t, os.WriteFile(empty, nil, 0o600))
	const reading = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read "
	for value, code := range map[string]int{"1": 2, "2": 1} {
		require.Equal(t, code, clitest.Invoke(t, reading+value, "check", "--model", "register", "--junit", junit, empty, "-").Code)
		text := clitest.ReadFile(t, dir, "new/junit.xml")
		require.Contains(t, text, `<testsuite name="standard input`)
		require.Regexp(t, `<error message="[^"]*empty.edn:1:1: found no operations`, text)
	}
}

func TestReportsOnStandardOutput(t *testing.T) {
	const history = "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :ok :read 1"
	t.Chdir(t.TempDir())
	for _, command := range []string{
		"check --model register - --html ", "check --model register - --junit ", "jepsen --target-file none --junit ",
	} {
		saved := clitest.Invoke(t, history, strings.Fields(command+"file")...)
		piped := clitest.Invoke(t, history, strings.Fields(command+"-")...)
		require.Equal(t, clitest.ReadFile(t, ".", "file"), piped.Out)
		require.Equal(t, saved.Code, piped.Code)
		require.NoFileExists(t, "-")
		require.NoError(t, os.Remove("file"))
	}
	require.Equal(t, 2, clitest.Invoke(t, history, "check", "--model=register", "--html=-", "--junit=-", "-").Code)
}

func TestCheckWritesLinearization(t *testing.T) {
	const history = "0 :invoke :read nil\n1 :invoke :write 1\n1 :ok :write 1\n0 :ok :read "
	dir := t.TempDir()
	args := []string{"check", "--model", "register", "--linearization", filepath.Join(dir, "order"), "-"}
	clitest.Invoke(t, history+"1", args...)
	require.Equal(t, `{"entry":2,"line":2,"process":"1","text":"write 1"}
{"entry":1,"line":1,"process":"0","text":"read → 1"}
`, clitest.ReadFile(t, dir, "order"))
	piped := clitest.Invoke(t, history+"1", "check", "--model", "register", "--linearization", "-", "-")
	require.Equal(t, clitest.ReadFile(t, dir, "order"), piped.Out)
	require.Equal(t, 1, clitest.Invoke(t, history+"2", args...).Code)
	require.Empty(t, clitest.ReadFile(t, dir, "order"))
}

func TestProcessOrder(t *testing.T) {
	const history = "{:process 0 :f :write :value 1 :start 1 :end 2} {:process 0 :f :read :value nil :start 2 :end 3}"
	for order, code := range map[string]int{"auto": 2, "file": 1, "none": 0} {
		got := clitest.Invoke(t, history, "check", "--model", "register", "--process-order", order, "-")
		require.Equal(t, code, got.Code, order)
	}
}

func TestNoOutputOutlivesItsRun(t *testing.T) {
	const valid = "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :ok :read 1"
	t.Chdir(t.TempDir())
	const command = "check --model register --html page --linearization order "
	for failing, page := range map[string]string{
		"-": "a value is missing", "missing.edn": "missing.edn", "--junit page/junit.xml -": "^$",
	} {
		require.Zero(t, clitest.Invoke(t, valid, strings.Fields(command+"-")...).Code)
		require.Contains(t, clitest.ReadFile(t, ".", "page"), "<title>valid")
		require.NotEmpty(t, clitest.ReadFile(t, ".", "order"))

		require.Equal(t, 2, clitest.Invoke(t, strings.TrimSuffix(valid, " :read 1"), strings.Fields(command+failing)...).Code)
		require.NotContains(t, clitest.ReadFile(t, ".", "page"), "<title>valid")
		require.Regexp(t, page, clitest.ReadFile(t, ".", "page"))
		require.Empty(t, clitest.ReadFile(t, ".", "order"))
	}
}

func TestOutputReplacesOnlyItsOwnKind(t *testing.T) {
	const valid = `{"process":0,"type":"invoke","f":"write","key":"k","value":1}
{"process":0,"type":"ok","f":"write","key":"k","value":1}
{"process":0,"type":"invoke","f":"read","key":"k"}
{"process":0,"type":"ok","f":"read","key":"k","value":1}`
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("history", []byte(valid), 0o600))
	check := func(args string) int {
		return clitest.Invoke(t, valid, strings.Fields("check --model register "+args)...).Code
	}
	flags := []string{"html", "junit", "linearization"}
	for _, flag := range flags {
		require.Zero(t, check("--html html --junit junit --linearization linearization history"))
		for _, other := range append([]string{"history"}, flags...) {
			if other == flag {
				continue
			}
			before := clitest.ReadFile(t, ".", other)
			for _, input := range []string{"missing", "-"} {
				require.Equal(t, 2, check("--"+flag+" "+other+" "+input))
				require.Equal(t, before, clitest.ReadFile(t, ".", other), flag)
			}
		}
	}
	require.Equal(t, 2, clitest.Invoke(t, "", "jepsen", "--target-file", "missing", "--junit", "history").Code)
	require.Equal(t, 2, check("--html html --junit history missing"))
	require.Equal(t, valid, clitest.ReadFile(t, ".", "history"))
	require.Empty(t, clitest.ReadFile(t, ".", "html"), "a refusal leaves no earlier result either")

	for range 2 { // the report of an error can be replaced too
		require.Equal(t, 2, check("--html html --junit junit missing"))
		require.Contains(t, clitest.ReadFile(t, ".", "html"), "missing")
	}
	require.NoError(t, os.WriteFile("v0.11.0", []byte(`{"entry":1,"process":"0","text":"write 1"}`), 0o600))
	require.Zero(t, check("--html html --junit junit --linearization v0.11.0 history"))

	require.NoError(t, os.Symlink(".", "here"))
	for _, twice := range []string{
		"--html new --junit ./new", "--junit new --linearization here/new", "--html html --linearization here/html",
	} {
		require.Equal(t, 2, check(twice+" history"), twice)
		require.NoFileExists(t, "new")
	}
	require.Zero(t, check("--html /dev/null --junit /dev/null history"))
}
