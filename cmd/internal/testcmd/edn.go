package testcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/internal/harness/linear"
	"quoll/jepsen/campaign"
	"quoll/jepsen/verdict"
)

type ednCmd struct {
	File string `arg:"" type:"path" help:"The history.json.gz of a run of quoll jepsen, or its directory."`
	For  string `default:"knossos" enum:"knossos,independent,elle,linearization" help:"knossos: one znode as a compare-and-set register. independent: all of them, with [path value] tuples, which quoll check reads but Knossos does not. elle: the append workload as list-append transactions. linearization: the order that C-LINW verified, as JSON Lines."`
	Path string `placeholder:"PATH" help:"For Knossos, the znode to export. It is required unless the run has only one, on which Knossos reaches the run's verdict."`
}

// ednSearch limits each search that an export needs.
const ednSearch = time.Minute

func (e *ednCmd) Run(c *cli.Console) error {
	f, err := openRecord(e.File)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	record, err := campaign.ReadRecord(f)
	n := 0
	switch {
	case err != nil:
	case e.Path != "" && e.For != "knossos":
		err = errors.New("--path applies only to --for knossos")
	case e.For == "knossos" || e.For == "independent":
		n, err = e.writeRegisters(c, record)
	case e.For == "linearization":
		return record.WriteLinearization(c.Out, ednSearch)
	case record.Workload != "append":
		err = fmt.Errorf("this is a history of the %q workload; Elle needs one of quoll jepsen --workload append", record.Workload)
	default:
		n, err = linear.WriteElle(c.Out, record.History)
	}
	if err == nil {
		fmt.Fprintf(c.Err, "exported %d of %d operations: the writes of persistent znodes, and the reads that must be linearizable\n",
			n, len(record.History.Ops))
	}
	return err
}

// writeRegisters writes znodes as registers. Unless the user has chosen the znode, a file for Knossos
// stands for the run, and so must lead to the same verdict.
func (e *ednCmd) writeRegisters(c *cli.Console, record *campaign.Record) (int, error) {
	registers, err := linear.NewRegisters(record.CheckedHistory(), record.Strict)
	if err != nil {
		return 0, err
	}
	if e.For == "independent" {
		return registers.WriteIndependent(c.Out)
	}
	paths := registers.Paths()
	if e.Path != "" {
		if !slices.Contains(paths, e.Path) {
			return 0, fmt.Errorf("--path %q: no such znode can be exported; the run has %s", e.Path, somePaths(paths))
		}
		paths = []string{e.Path}
	}
	predicted, err := predict(c.Ctx, registers, paths)
	if err != nil {
		return 0, err
	}
	if len(paths) > 1 {
		advice := "choose one with --path: " + somePaths(paths)
		if bad := predicted[verdict.Invalid]; bad != nil {
			advice += "; not linearizable: " + somePaths(bad)
		}
		return 0, fmt.Errorf("the run has %d znodes, but Knossos checks a file as one register; %s", len(paths), advice)
	}

	run := record.Report(ednSearch)
	if why := disagreement(run.Verdict, run.Reason, predicted); why != "" {
		if e.Path == "" {
			return 0, fmt.Errorf("%s; --path %q exports it all the same", why, paths[0])
		}
		fmt.Fprintln(c.Err, "note:", cli.Printable(why))
	}
	return registers.WriteKnossos(c.Out, paths[0])
}

// predict groups paths by what Knossos will say about them.
func predict(ctx context.Context, registers *linear.Registers, paths []string) (map[verdict.Verdict][]string, error) {
	searching, cancel := context.WithTimeout(ctx, ednSearch)
	defer cancel()
	all := map[verdict.Verdict][]string{}
	for _, path := range paths {
		v, err := registers.Predict(searching, path)
		if err != nil {
			return nil, err
		}
		all[v] = append(all[v], path)
	}
	return all, ctx.Err()
}

// disagreement says how Knossos's verdict on one znode may differ from the run's, or returns "".
func disagreement(run verdict.Verdict, reason string, predicted map[verdict.Verdict][]string) string {
	switch rejects := predicted[verdict.Invalid] != nil; {
	case predicted[verdict.Inconclusive] != nil:
		return "it is unknown whether Knossos will reach the run's verdict, because the search did not finish"
	case run == verdict.Invalid && !rejects:
		return "the run is invalid (" + reason + "), but Knossos will accept this znode, whose values do not show that"
	case run != verdict.Invalid && rejects:
		return "the run's checks found no violation, but Knossos will reject this znode"
	}
	return ""
}

// somePaths lists the first few paths.
func somePaths(paths []string) string {
	const most = 10
	list := strings.Trim(fmt.Sprintf("%q", paths[:min(len(paths), most)]), "[]")
	if len(paths) > most {
		list += fmt.Sprintf(" and %d more", len(paths)-most)
	}
	return list
}
