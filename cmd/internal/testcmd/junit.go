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

// writeJUnit writes the --junit file, unless name is empty: the reports, and the setup error, if any.
func writeJUnit(name string, reports []*verdict.Report, failure error) error {
	if name == "" {
		return nil
	}
	if failure != nil {
		setup := &verdict.Report{Title: "setup"}
		setup.Decide(cli.Plain(failure))
		reports = append(slices.Clip(reports), setup)
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return write(name, reports, func(w io.Writer, all []*verdict.Report) error { return verdict.WriteJUnit(w, all...) })
}
