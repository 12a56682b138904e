package testcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/internal/explore"
	"quoll/internal/human"
	"quoll/internal/memory"
	"quoll/jepsen/verdict"
)

type exploreCmd struct {
	Profiles []string      `arg:"" optional:"" name:"profile" help:"Built-in profiles, or .trace scripts to replay and search on from. Default: the quick profiles."`
	All      bool          `help:"Run every built-in profile."`
	List     bool          `help:"List the built-in profiles and their bounds."`
	Set      []string      `placeholder:"BOUND=N" help:"Change bounds: elections, writes, crashes, timeouts, lost-disks, snapshots, syncs, reconfig=VOTERS, silent, early or outcomes."`
	For      time.Duration `default:"30m" help:"Time limit for each search."`
	Memory   string        `default:"4GiB" placeholder:"SIZE" help:"Memory limit, or off. Default: ${default}."`
	Out      string        `default:"." placeholder:"DIR" help:"Directory for the script of a counterexample. Default: the current one."`
}

// Validate is called by the parser.
func (k *exploreCmd) Validate() error {
	switch _, err := memory.ParseBudget(k.Memory); {
	case err != nil:
		return fmt.Errorf("--memory: %w", err)
	case k.For <= 0:
		return errors.New("--for must be positive")
	case k.All && len(k.Profiles) > 0:
		return errors.New("give either --all or the names of profiles")
	}
	return new(explore.Profile).Set(k.Set)
}

func (k *exploreCmd) Run(c *cli.Console) error {
	profiles, err := k.choose()
	if err != nil {
		return exitWith(c, "", err)
	}
	out := cli.Inert(c.Out)
	if k.List {
		w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
		fmt.Fprintln(w, "PROFILE\tQUICK\tBOUNDS\tSUBJECT")
		for _, p := range profiles {
			bounds, _ := p.Scope()
			fmt.Fprintf(w, "%s\t%v\t%s\t%s\n", p.Name, p.Quick, bounds, p.Title)
		}
		return w.Flush()
	}
	var incomplete []string
	for _, p := range profiles {
		r, failed := k.search(c, out, p)
		switch expected := p.Unsafe && len(k.Profiles) == 0; {
		case failed != nil:
			return exitWith(c, "", failed)
		case r.Verdict == explore.Violation && !expected:
			return exitWith(c, verdict.Invalid, k.report(out, p, r.Counterexample))
		case r.Verdict == explore.Violation:
			fmt.Fprintf(out, "  That is expected; `quoll explore %s` shows the run.\n", p.Name)
		case r.Verdict == explore.Complete && expected:
			return exitWith(c, verdict.Inconclusive, fmt.Errorf("%s did not find its expected violation", p.Name))
		case r.Verdict == explore.Incomplete:
			incomplete = append(incomplete, p.Name)
		}
		if c.Ctx.Err() != nil {
			return exitWith(c, "", c.Ctx.Err())
		}
	}
	if len(incomplete) > 0 {
		fmt.Fprintf(out, "incomplete: %s; raise --for or --memory, or lower the bounds\n",
			strings.Join(incomplete, ", "))
		return exitWith(c, verdict.Inconclusive, nil)
	}
	fmt.Fprintln(out, "complete: no unexpected violation within the bounds")
	return nil
}

func (k *exploreCmd) choose() (chosen []*explore.Profile, err error) {
	builtIn := explore.Profiles()
	if len(k.Profiles) == 0 {
		if len(k.Set) > 0 {
			return nil, errors.New(
				"--set needs the name of a profile or script, as in: quoll explore recovery --set writes=2",
			)
		}
		return slices.DeleteFunc(builtIn, func(p *explore.Profile) bool { return !p.Quick && !k.All && !k.List }), nil
	}
	for _, name := range k.Profiles {
		var p *explore.Profile
		if i := slices.IndexFunc(builtIn, func(p *explore.Profile) bool { return p.Name == name }); i >= 0 {
			p = builtIn[i]
		} else if p, err = readProfile(name); err != nil {
			return nil, err
		}
		if err = p.Set(k.Set); err != nil {
			return nil, err
		}
		chosen = append(chosen, p)
	}
	return chosen, nil
}

func readProfile(name string) (*explore.Profile, error) {
	if filepath.Ext(name) == ".scenario" {
		return nil, fmt.Errorf("%s is a scenario, not a .trace script: run it with quoll sim", name)
	}
	text, err := memory.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is neither a file nor a profile; `quoll explore --list` shows the profiles", name)
	} else if err != nil {
		return nil, err
	}
	return explore.Parse(name, text)
}

// progressInterval is how often a running search prints its size.
const progressInterval = 5 * time.Second

func (k *exploreCmd) search(c *cli.Console, out io.Writer, p *explore.Profile) (*explore.Result, error) {
	bounds, omitted := p.Scope()
	fmt.Fprintf(out, "%s: %s\n  start:  %s\n  bounds: %s\n  omits:  %s\n", p.Name, p.Title, p.Start(), bounds, omitted)
	if line := p.Deviation(); line != 0 {
		fmt.Fprintf(out, "  Warning: line %d does not match its transcript; did another build record it?\n", line)
	}
	ctx, cancel := context.WithTimeoutCause(c.Ctx, k.For, errors.New("the time limit was reached"))
	defer cancel()
	size := func(r *explore.Result) string {
		return fmt.Sprintf("depth %d, %d states, %d transitions, %v, %s",
			r.Depth, r.States, r.Transitions, r.Elapsed.Round(10*time.Millisecond), human.Bytes(r.Memory))
	}
	limit, _ := memory.ParseBudget(k.Memory)
	due := progressInterval
	r, err := explore.Search(ctx, p, explore.Options{Memory: limit, Progress: func(r *explore.Result) {
		if r.Elapsed >= due {
			due = r.Elapsed + progressInterval
			fmt.Fprintf(c.Err, "  ... %s\n", size(r))
		}
	}})
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "  %s: %s\n", r.Verdict, size(r))
	switch {
	case r.Verdict == explore.Violation:
		fmt.Fprintf(out, "  %v\n", r.Counterexample.Broken)
	case r.Verdict == explore.Incomplete:
		fmt.Fprintf(out, "  No run of up to %d steps has a violation, but %v.\n", r.Depth, r.Stopped)
	case r.Progress == 0:
		fmt.Fprintf(out, "  Warning: found no run that %s after its faults; the bounds may be too small.\n", p.Goal())
	default:
		fmt.Fprintf(out, "  A run %s after its faults in %d steps. Chance of a hash collision: %.0e.\n",
			p.Goal(), r.Progress, r.CollisionChance())
	}
	return r, nil
}

// report prints a counterexample and saves its script, unless the user's script is the whole run.
func (k *exploreCmd) report(out io.Writer, p *explore.Profile, run *explore.Counterexample) error {
	fmt.Fprintln(out, "\nWhat happens:")
	run.Explain(out)
	fmt.Fprintln(out, "\nEvery event, with each message drawn when it arrives:")
	run.Diagram(out)
	fmt.Fprintf(out, "\nviolation: %v\n", run.Broken)
	if run.Setup == 0 {
		return nil
	}
	name := filepath.Join(k.Out, strings.TrimSuffix(filepath.Base(p.Name), ".trace")+"-violation.trace")
	if err := errors.Join(os.MkdirAll(k.Out, 0o777), os.WriteFile(name, []byte(run.Script()), 0o666)); err != nil {
		return fmt.Errorf("the script was not saved; choose another --out: %w", err)
	}
	fmt.Fprintf(out, "Replay it with the same build: quoll explore %s\n", name)
	return nil
}
