package testcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/internal/harness/linear"
	"quoll/jepsen/verdict"
)

type checkCmd struct {
	Files   []string      `arg:"" name:"file" help:"Histories in Jepsen EDN, Jepsen's text log format, JSON or JSON Lines, optionally gzipped; - reads standard input."`
	Model   string        `required:"" enum:"register,cas-register,kv,mutex,counter,set,queue" help:"The data type: ${enum}."`
	Initial string        `placeholder:"VALUE" help:"Initial value of every register or key, in EDN. Default: nil."`
	Search  time.Duration `default:"1m" help:"Time limit for each history."`
	JSON    bool          `name:"json" help:"Print each report as a line of JSON."`
	HTML    string        `name:"html" type:"path" placeholder:"FILE" help:"Write the report, with a timeline of the violation, to this file. Takes one history."`
	JUnit   string        `name:"junit" type:"path" placeholder:"FILE" help:"Write the reports to this file as JUnit XML."`

	Linearization string `type:"path" placeholder:"FILE" help:"Write the verified order of a linearizable history to this file as JSON Lines. Takes one history."`
	ProcessOrder  string `enum:"auto,file,none" default:"auto" help:"For entries with a start and an end: the order of one process's operations whose times touch. file keeps the file's, none makes them concurrent, and auto is an error if that decides the verdict."`
}

// Validate is called by the parser.
func (k *checkCmd) Validate() error {
	if k.HTML != "" && len(k.Files) > 1 {
		return errors.New("--html takes one history")
	}
	if k.Linearization != "" && len(k.Files) > 1 {
		return errors.New("--linearization takes one history")
	}
	if (k.HTML == "-" && k.JUnit == "-") || (k.Linearization == "-" && (k.HTML == "-" || k.JUnit == "-")) {
		return errors.New("only one of --html, --junit and --linearization can write to standard output")
	}
	if sameOutput(k.HTML, k.JUnit) || sameOutput(k.HTML, k.Linearization) || sameOutput(k.JUnit, k.Linearization) {
		return errors.New("two of --html, --junit and --linearization name the same file; give each its own")
	}
	for _, name := range k.Files {
		if in, err := os.Stat(name); err == nil && k.overwrites(in) {
			return fmt.Errorf("the report would overwrite the history %s", name)
		}
	}
	return nil
}

func (k *checkCmd) Run(c *cli.Console) error {
	c, stdout := divert(c, k.HTML, k.JUnit, k.Linearization)
	if err := k.discardEarlierOutput(c.In); err != nil {
		return exitWith(c, "", err)
	}
	reports, err := k.checkAll(c, stdout)
	var verdicts []verdict.Verdict
	for _, r := range reports {
		verdicts = append(verdicts, r.Verdict)
	}
	result := verdict.Combine(verdicts...)
	if err == nil && len(reports) > 1 && !k.JSON {
		fmt.Fprintf(c.Out, "%d histories: %s\n", len(reports), result)
	}
	err = errors.Join(err, k.writePage(stdout, reports, err))
	return exitWith(c, result, errors.Join(err, writeJUnit(stdout, k.JUnit, reports, err)))
}

// discardEarlierOutput leaves no earlier result in the output files, even if this run is killed.
func (k *checkCmd) discardEarlierOutput(stdin io.Reader) error {
	if f, isFile := stdin.(*os.File); isFile && slices.Contains(k.Files, "-") {
		if in, err := f.Stat(); err == nil && in.Mode().IsRegular() && k.overwrites(in) {
			return errors.New("the report would overwrite the history on standard input")
		}
	}
	return errors.Join(pageOutput.discard(k.HTML), linearizationOutput.discard(k.Linearization), beginJUnit(k.JUnit))
}

// overwrites reports whether a history is also an output file.
func (k *checkCmd) overwrites(history os.FileInfo) bool {
	return slices.ContainsFunc([]string{k.HTML, k.JUnit, k.Linearization}, func(name string) bool {
		out, err := os.Stat(name)
		return err == nil && name != "-" && os.SameFile(history, out)
	})
}

// writePage writes the --html file: the report, or why there is none.
func (k *checkCmd) writePage(stdout io.Writer, reports []*verdict.Report, failure error) error {
	return writeOutput(stdout, k.HTML, func(w io.Writer) error {
		if failure != nil {
			return setupReport(failure).WriteHTML(w, "")
		}
		return reports[0].WriteHTML(w, "")
	})
}

// checkAll prints a report for each history. One that cannot be read does not hide the others.
func (k *checkCmd) checkAll(c *cli.Console, stdout io.Writer) (reports []*verdict.Report, failures error) {
	for _, name := range k.Files {
		r, err := k.check(c, stdout, name)
		switch {
		case err != nil:
		case k.JSON:
			reports, err = append(reports, r), r.WriteJSON(c.Out)
		default:
			reports, err = append(reports, r), r.WriteText(c.Out)
		}
		failures = errors.Join(failures, err)
		if err != nil && c.Ctx.Err() != nil {
			break
		}
	}
	return reports, failures
}

func (k *checkCmd) check(c *cli.Console, stdout io.Writer, name string) (*verdict.Report, error) {
	in := c.In
	if name == "-" {
		name = "standard input"
	} else {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	h, err := linear.ReadWithin(name, in, k.Model, cli.MemoryBudget(verdict.Inconclusive.ExitCode()))
	if err != nil {
		return nil, err
	}
	h.ProcessOrder = linear.ProcessOrder(k.ProcessOrder)
	ctx, cancel := context.WithTimeout(c.Ctx, k.Search)
	defer cancel()
	r, err := h.Check(ctx, k.Initial)
	if c.Ctx.Err() != nil {
		return nil, c.Ctx.Err()
	}
	if err == nil {
		err = writeOutput(stdout, k.Linearization, h.WriteLinearization)
	}
	return r, err
}
