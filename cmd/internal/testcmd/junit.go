package testcmd

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"

	"quoll/cmd/internal/cli"
	"quoll/jepsen/verdict"
)

// errUnfinished is what a --junit file says until its command ends.
var errUnfinished = errors.New("the command did not finish")

// divert reserves standard output for a file named "-", if there is one among files. The console
// that it returns then prints to standard error.
func divert(c *cli.Console, files ...string) (text *cli.Console, stdout io.Writer) {
	text = new(*c)
	if slices.Contains(files, "-") {
		text.Out = c.Err
	}
	return text, c.Out
}

// writeOutput writes the file that a flag names: none for "", and stdout for "-".
func writeOutput(stdout io.Writer, name string, content func(io.Writer) error) error {
	switch name {
	case "":
		return nil
	case "-":
		return content(stdout)
	}
	return writeFile(name, content)
}

// beginJUnit replaces an earlier --junit file with one that says that the command did not finish.
func beginJUnit(name string) error {
	if err := junitOutput.discard(name); err != nil {
		return err
	}
	return writeJUnit(io.Discard, name, nil, errUnfinished)
}

// setupReport is the report of a command that has failed.
func setupReport(failure error) *verdict.Report {
	r := &verdict.Report{Title: "setup"}
	r.Decide(cli.Plain(failure))
	return r
}

// writeJUnit writes the --junit file, unless name is empty: the reports, and the setup error, if any.
func writeJUnit(stdout io.Writer, name string, reports []*verdict.Report, failure error) error {
	if name == "" {
		return nil
	}
	if failure != nil {
		reports = append(slices.Clip(reports), setupReport(failure))
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return writeOutput(stdout, name, func(w io.Writer) error { return verdict.WriteJUnit(w, reports...) })
}
