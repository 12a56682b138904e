// Command run tests servers with deliberate defects in the harness, and reports which it caught,
// with which check and in which run. It exits with 1 unless every defect is invalid and every
// correct server valid. It then measures how often each mistake in the example Raft node is caught.
// Run it anywhere in the module: go run ./jepsen/defects/run.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"golang.org/x/sync/errgroup"

	"quoll/jepsen/campaign"
	"quoll/jepsen/check"
	"quoll/jepsen/defects"
	"quoll/jepsen/mutants"
	"quoll/jepsen/verdict"
)

// The exit codes.
const (
	exitWrong   = 1
	exitTrouble = 2
)

type options struct {
	length   time.Duration
	tries    int
	parallel int
	only     string
	seed     uint64

	suite               string
	seeds, nodeParallel int
}

// finding is the result for one defect.
type finding struct {
	defects.Defect
	title string
	check string // empty: nothing was found
	text  string
	runs  int
	err   error
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code, err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "defects:", err)
	}
	os.Exit(code)
}

func run(ctx context.Context, args []string, out, progress io.Writer) (int, error) {
	var o options
	f := flag.NewFlagSet("defects", flag.ContinueOnError)
	f.SetOutput(progress)
	f.DurationVar(&o.length, "for", 30*time.Second, "how long a `run` lasts")
	f.IntVar(&o.tries, "tries", 6, "how many `runs` a defect gets; a correct server gets half as many")
	f.IntVar(&o.parallel, "parallel", 2, "how many `defects` are tested at once")
	f.StringVar(&o.only, "only", "", "only these `defects`, such as M1,no-fsync")
	f.Uint64Var(&o.seed, "seed", 1, "the first `seed`")
	f.StringVar(&o.suite, "suite", "", "only the defective servers (`servers`) or the Raft node's switches (raft)")
	f.IntVar(&o.seeds, "seeds", 10, "how many `runs` a switch of the Raft node gets")
	f.IntVar(&o.nodeParallel, "raft-parallel", 20, "how many `runs` of the Raft node are made at once")
	if err := f.Parse(args); err != nil {
		return exitTrouble, err
	}
	chosen, switches, err := o.choose()
	if err != nil {
		return exitTrouble, err
	}
	dir, err := os.MkdirTemp("", "quoll-defects-")
	if err != nil {
		return exitTrouble, err
	}
	defer os.RemoveAll(dir)
	root, err := mutants.ModuleRoot(ctx)
	if err != nil {
		return exitTrouble, err
	}
	found := make([]finding, len(chosen))
	var all errgroup.Group
	all.SetLimit(max(1, o.parallel))
	for i, d := range chosen {
		all.Go(func() error {
			found[i] = test(ctx, &d, &o, root, filepath.Join(dir, d.Name))
			fmt.Fprintln(progress, found[i].line())
			return nil
		})
	}
	_ = all.Wait() // each finding holds its own error
	code := 0
	if len(found) > 0 {
		code = report(out, found)
	}
	if len(switches) == 0 {
		return code, ctx.Err()
	}
	rates, err := measure(ctx, switches, &o, root, dir, progress)
	if err != nil {
		return exitTrouble, err
	}
	return max(code, reportRates(out, rates, o.only == "")), ctx.Err()
}

// choose returns the defects and switches that the options select.
func (o *options) choose() ([]defects.Defect, []defects.Switch, error) {
	servers, switches := defects.All(), defects.Switches()
	switch o.suite {
	case "":
	case "servers":
		switches = nil
	case "raft":
		servers = nil
	default:
		return nil, nil, fmt.Errorf("-suite %s: expected servers or raft", o.suite)
	}
	if names := strings.Split(o.only, ","); o.only != "" {
		servers = slices.DeleteFunc(servers, func(d defects.Defect) bool { return !slices.Contains(names, d.Name) })
		switches = slices.DeleteFunc(switches, func(s defects.Switch) bool { return !slices.Contains(names, s.Name) })
		if len(servers)+len(switches) != len(names) {
			return nil, nil, fmt.Errorf("-only %s: a name is repeated or is not in jepsen/defects", o.only)
		}
	}
	if o.seeds < 1 {
		return nil, nil, errors.New("-seeds must be positive")
	}
	return servers, switches, nil
}

// test builds a defect and tests it until it is caught.
func test(ctx context.Context, d *defects.Defect, o *options, root, dir string) finding {
	f := finding{Defect: *d, title: d.What}
	binary, err := build(ctx, d, &f, root, dir)
	if err != nil {
		f.err = err
		return f
	}
	target := campaign.Quoll(binary)
	target.Extra = d.Config
	tries := o.tries
	if d.Honest {
		tries -= tries / 2
	}
	for try := range tries {
		servers := filepath.Join(dir, fmt.Sprint(try))
		f.err = os.MkdirAll(servers, 0o750)
		if f.err != nil {
			return f
		}
		rate := d.Rate
		if rate == 0 {
			rate = 300
		}
		res, err := campaign.Run(ctx, campaign.Options{
			Target: target, Servers: 3, Workload: d.Workload, Nemesis: d.Nemesis, Seed: o.seed + uint64(try), For: o.length, Rate: rate,
			Clients: 10, Session: 4 * time.Second, Network: campaign.NetworkAuto, Strict: d.Strict, Dir: servers, Search: 10 * time.Second,
		}, nil)
		f.runs++
		switch {
		case err != nil: // a setup error says nothing about the checks
			f.err = err
			return f
		case d.Honest && res.Verdict == verdict.Inconclusive:
			f.err = errors.New("inconclusive: " + res.Reason)
			return f
		case !res.OK():
			v := proof(res.Violations)
			f.check, f.text = v.Check, v.Text
			if v.Check == "SERVE" {
				f.check, f.text = failed, lastLine(v.Text)
			}
			return f
		}
	}
	return f
}

// failed replaces the name of a check when a server stopped by itself.
const failed = "a server failed"

// proof returns the most informative violation: one that clients observed, if any.
func proof(all []check.Violation) check.Violation {
	all = slices.DeleteFunc(slices.Clone(all), func(v check.Violation) bool { return v.Undecided })
	if i := slices.IndexFunc(all, func(v check.Violation) bool { return v.Check != "SERVE" }); i >= 0 {
		return all[i]
	}
	return all[0]
}

// lastLine returns the end of a text, where the server's own error is.
func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for _, l := range slices.Backward(lines) {
		if strings.Contains(l, "panic: ") || strings.Contains(l, "err=") {
			return l
		}
	}
	return lines[0]
}

// build compiles the program with a defect's edits, if it has any.
func build(ctx context.Context, d *defects.Defect, f *finding, root, dir string) (string, error) {
	m := mutants.Mutant{ID: "edits", Edits: d.Edits}
	if d.Mutant != "" {
		all := mutants.All()
		i := slices.IndexFunc(all, func(m mutants.Mutant) bool { return m.ID == d.Mutant })
		if i < 0 {
			return "", errors.New("there is no mutant " + d.Mutant)
		}
		m.Edits = append(slices.Clone(all[i].Edits), d.Edits...)
		f.title = all[i].Title
	}
	binary := filepath.Join(dir, "quoll")
	args := []string{"build", "-pgo=off", "-o", binary}
	if len(m.Edits) > 0 {
		overlay, err := m.Overlay(root, dir)
		if err != nil {
			return "", err
		}
		args = append(args, "-overlay", overlay)
	}
	cmd := exec.CommandContext(ctx, "go", append(args, "./cmd/quoll")...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return binary, nil
}

func (f *finding) line() string {
	b, _ := json.Marshal(f.text) // one line, whatever is in it
	switch {
	case f.err != nil:
		return fmt.Sprintf("%-13s could not be tested: %v", f.Name, f.err)
	case f.check == "":
		return fmt.Sprintf("%-13s nothing found up to run %d", f.Name, f.runs)
	}
	return fmt.Sprintf("%-13s %s in run %d: %s", f.Name, f.check, f.runs, b)
}

// report prints a Markdown table and returns the exit code.
func report(out io.Writer, found []finding) int {
	code := 0
	w := tabwriter.NewWriter(out, 0, 8, 1, ' ', 0)
	fmt.Fprintln(w, "| defect\t| what is wrong\t| workload\t| faults\t| caught by\t| runs\t|")
	fmt.Fprintln(w, "|---\t|---\t|---\t|---\t|---\t|---\t|")
	for i := range found {
		f := &found[i]
		by := cmp.Or(f.check, "nothing")
		if f.err != nil || (f.check == "") != f.Honest {
			code = exitWrong
		}
		if f.err != nil {
			by = "not tested"
		}
		faults := strings.Join(f.Nemesis, ", ")
		if faults == "" {
			faults = "none"
		}
		fmt.Fprintf(w, "| %s\t| %s\t| %s\t| %s\t| %s\t| %d\t|\n", f.Name, f.title, f.Workload, faults, by, f.runs)
	}
	if err := w.Flush(); err != nil {
		return exitTrouble
	}
	return code
}
