package testcmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/internal/memory"
	"quoll/internal/textfile"
	"quoll/jepsen/sim"
	"quoll/jepsen/workload"
)

// simCmd runs simulated ensembles under faults and checks them.
type simCmd struct {
	File string `arg:"" optional:"" type:"path" help:"Play this scenario and print the outcome of each statement. With --seed or --seeds, continue it with random faults and writes."`

	Set   []string `sep:"none" placeholder:"NAME=VALUE" help:"Set a parameter of the scenario."`
	Sweep []string `sep:"none" placeholder:"NAME=VALUES" help:"Play the scenario for each value of a parameter, such as leader=A,C,E or commit=1..5, and write its measurements as CSV and SVG. Repeat it to try all combinations; the first is the plot's x axis."`
	Plot  []string `placeholder:"COLUMN,..." help:"Columns that --sweep plots. Default: latency, throughput, failover time and messages."`

	Seeds string `xor:"what" placeholder:"A-B" help:"Run seeds A to B, or random+N for N seeds from a random start, which is printed. Default: random+1000, or as many as --for allows."`
	Seed  string `xor:"what" placeholder:"N" help:"Run one seed; random picks one and prints it."`
	Plan  string `xor:"what" type:"path" placeholder:"FILE" help:"Run a plan file written by --shrink."`

	Servers   string        `placeholder:"A-B" help:"Number of voters, such as 3 or 3-5. Default: 1 to 7, mostly 3 or 5."`
	Observers int           `default:"2" help:"Maximum number of observers."`
	Faults    []string      `placeholder:"NAME,..." help:"Inject exactly these kinds of fault in every run; list prints the kinds. Default: a random subset per seed."`
	Workload  string        `placeholder:"NAME" help:"Client workload. Default: a random one per seed."`
	Checks    checkList     `placeholder:"NAME,..." help:"Checks to apply: names, all, or -NAME to turn one off, such as I-LC,C-SESS or -REFINE. Default: all, or those that the scenario or plan selects."`
	For       time.Duration `placeholder:"TIME" help:"Start no new run after this long."`
	Workers   int           `placeholder:"N" help:"Number of concurrent runs. Default: one per CPU."`
	Stop      bool          `help:"Stop at the first failing seed."`

	Trace     bool          `help:"Print each step of a run and write the trace to files. Requires a scenario, --seed or --plan."`
	Out       string        `type:"path" placeholder:"DIR" help:"Output directory for the .jsonl, .shiviz and .viewer.json files of --trace and the results of --shrink and --sweep. Default: sim-traces for traces, otherwise the working directory."`
	Shrink    bool          `help:"Minimize the first failing run and write its plan or scenario to a file."`
	ShrinkFor time.Duration `default:"2m" placeholder:"TIME" help:"Time limit for --shrink."`
	JSON      bool          `name:"json" help:"Print one JSON line per failure and one for the summary."`
}

// Defaults for when no seeds are named.
const (
	defaultSeeds  = 1000
	endlessSeeds  = 1 << 40
	largestRandom = 1 << 40 // keeps random seeds short enough to type
)

// allFaults is the --faults value that lists them.
const allFaults = "list"

// tracesDir is the default output directory of --trace.
const tracesDir = "sim-traces"

// Validate is called by the command line's parser.
func (s *simCmd) Validate() error {
	if _, err := s.limits(); err != nil {
		return err
	}
	if _, _, err := s.span(); err != nil {
		return err
	}
	for _, name := range s.Faults {
		known := func(f sim.Fault) bool { return f.Name == name }
		if name != allFaults && !slices.ContainsFunc(sim.Faults(), known) {
			return fmt.Errorf("--faults %s: unknown kind; --faults list prints them", name)
		}
	}
	if s.File != "" {
		return s.validateScenario()
	}
	one := s.Seed != "" || s.Plan != ""
	switch {
	case s.Set != nil || s.Sweep != nil || s.Plot != nil:
		return errors.New("--set, --sweep and --plot require a scenario")
	case s.Workload != "" && !slices.Contains(workload.Names(), s.Workload):
		return fmt.Errorf("--workload %s: must be one of %s", s.Workload, strings.Join(workload.Names(), " "))
	case s.For < 0 || s.Workers < 0 || s.ShrinkFor <= 0:
		return errors.New("--for, --workers and --shrink-for must be positive")
	case s.Trace && !one:
		return errors.New("--trace requires a scenario, --seed or --plan")
	case s.Trace && s.JSON:
		return errors.New("--trace and --json cannot be combined; --trace already writes the steps as JSON")
	case s.Plan != "" && (s.Servers != "" || s.Faults != nil || s.Workload != ""):
		return errors.New("--plan already determines the servers, faults and workload")
	}
	return nil
}

// limits returns the bounds for generating plans.
func (s *simCmd) limits() (sim.Limits, error) {
	checks, err := sim.SelectChecks(nil, s.Checks)
	if err != nil {
		return sim.Limits{}, fmt.Errorf("--checks: %w", err)
	}
	l := sim.Limits{Observers: s.Observers, Faults: s.Faults, Workload: s.Workload, Checks: checks}
	if s.Observers < 0 || s.Observers > 9 {
		return l, fmt.Errorf("--observers %d: must be 0 to 9", s.Observers)
	}
	if s.Observers == 0 {
		l.Observers = -1
	}
	if s.Servers == "" {
		return l, nil
	}
	least, most, isRange := strings.Cut(s.Servers, "-")
	if !isRange {
		most = least
	}
	a, err := strconv.Atoi(least)
	b, err2 := strconv.Atoi(most)
	if err != nil || err2 != nil || a < 1 || b < a || b > 9 {
		return l, fmt.Errorf("--servers %s: expected a number from 1 to 9, or a range such as 3-5", s.Servers)
	}
	l.Voters = [2]int{a, b}
	return l, nil
}

// span returns the first seed and the number of seeds. base is nil if it is to be random.
func (s *simCmd) span() (base *uint64, count uint64, err error) {
	text, found := strings.CutPrefix(s.Seeds, "random+")
	switch {
	case s.Seed == "random":
		return nil, 1, nil
	case s.Seed != "":
		seed, bad := strconv.ParseUint(s.Seed, 10, 64)
		if bad != nil {
			return nil, 0, fmt.Errorf("--seed %s: expected a number or random", s.Seed)
		}
		return &seed, 1, nil
	case s.Seeds == "" && s.For > 0:
		return nil, endlessSeeds, nil
	case s.Seeds == "":
		return nil, defaultSeeds, nil
	case found:
		count, err = strconv.ParseUint(text, 10, 64)
		if err == nil && count >= 1 && count <= endlessSeeds {
			return nil, count, nil
		}
	default:
		first, last, _ := strings.Cut(s.Seeds, "-")
		from, err1 := strconv.ParseUint(first, 10, 64)
		to, err2 := strconv.ParseUint(last, 10, 64)
		if err1 == nil && err2 == nil && from <= to && to-from < math.MaxUint64 {
			return &from, to - from + 1, nil
		}
	}
	return nil, 0, fmt.Errorf("--seeds %s: expected a range such as 1-1000, or random+1000", s.Seeds)
}

// Run performs the command.
func (s *simCmd) Run(c *cli.Console) error {
	if slices.Contains(s.Faults, allFaults) {
		for _, f := range sim.Faults() {
			if err := c.Printf("%-12s %s\n", f.Name, f.About); err != nil {
				return err
			}
		}
		return nil
	}
	if os.Getenv("GOGC") == "" { // runs are short and allocate heavily; this makes them a third faster
		defer debug.SetGCPercent(debug.SetGCPercent(800))
	}
	for _, dir := range []string{s.Out, s.traces()} {
		if dir == "" {
			continue
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	r := &simReport{simCmd: s, Console: c}
	if s.File != "" {
		return r.scenario()
	}
	if s.Plan != "" {
		file, err := memory.ReadFile(s.Plan)
		if err != nil {
			return err
		}
		plan, err := parsePlan(file)
		if err == nil {
			plan.Checks, err = sim.SelectChecks(plan.Checks, s.Checks)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.Plan, err)
		}
		return r.one(plan)
	}
	limits, err := s.limits()
	if err != nil {
		return err
	}
	from, count, err := r.seeds()
	if err != nil {
		return err
	}
	if count == 1 {
		return r.one(sim.Draw(from, limits))
	}
	return r.batch(sim.Batch{
		From: from, To: from + count - 1, Limits: limits, Workers: s.Workers, For: s.For, StopAtFirst: s.Stop,
	})
}

// seeds returns the first seed, which it prints if it is random, and the number of seeds.
func (r *simReport) seeds() (from, count uint64, err error) {
	base, count, err := r.span()
	if err != nil {
		return 0, 0, err
	}
	if base != nil {
		return *base, count, nil
	}
	from = rand.Uint64N(largestRandom)
	fmt.Fprintf(r.Err, "seeds from %d\n", from)
	return from, count, nil
}

// traces returns the directory for trace files, or "" if none are written.
func (s *simCmd) traces() string {
	if s.Trace && s.Out == "" {
		return tracesDir
	}
	return s.Out
}

// replay is the command that runs a seed again, or a plan from a file.
func (s *simCmd) replay(seed uint64, plan string) string {
	var checks []string
	if s.Checks != nil {
		checks = []string{"--checks", strings.Join(s.Checks, ",")}
	}
	if plan != "" {
		return strings.Join(slices.Concat([]string{"quoll sim --plan", plan}, checks, []string{"--trace"}), " ")
	}

	words := []string{"quoll sim --seed", strconv.FormatUint(seed, 10)}
	if s.Servers != "" {
		words = append(words, "--servers", s.Servers)
	}
	if s.Observers != 2 {
		words = append(words, "--observers", strconv.Itoa(s.Observers))
	}
	if s.Faults != nil {
		words = append(words, "--faults", strings.Join(s.Faults, ","))
	}
	words = append(words, checks...)
	if s.Workload != "" {
		words = append(words, "--workload", s.Workload)
	}
	return strings.Join(append(words, "--trace"), " ")
}

// parsePlan parses the file of --plan.
func parsePlan(file []byte) (sim.Plan, error) {
	text, err := textfile.Decode(file)
	if err = cmp.Or(err, textfile.CheckLastLine(text)); err != nil {
		return sim.Plan{}, err
	}
	if strings.TrimSpace(text) == "" {
		return sim.Plan{}, errors.New("the file is empty; expected a plan in JSON")
	}
	return sim.ReadPlan(strings.NewReader(text))
}
