package explore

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

	"quoll/internal/human"
	"quoll/internal/memory"
)

// Command is the command line of the explorer, which `quoll explore` and cmd/explore share.
type Command struct {
	Program string `kong:"-"` // how the user runs it, for hints

	Profiles []string      `arg:"" optional:"" name:"profile" help:"Built-in profiles, or .trace scripts to replay and search on from. Default: the quick profiles."`
	All      bool          `help:"Run every built-in profile."`
	Short    bool          `help:"With --all or --list, omit the long profiles."`
	List     bool          `help:"List the built-in profiles and their bounds."`
	Set      []string      `placeholder:"BOUND=N" help:"Change bounds: elections, writes, crashes, timeouts, lost-disks, snapshots, syncs, reconfig=VOTERS, copy=SERVER, silent, early, forwarded or outcomes."`
	For      time.Duration `default:"30m" help:"Time limit for each search."`
	Memory   string        `default:"4GiB" placeholder:"SIZE" help:"Memory limit, or off. Default: ${default}."`
	Out      string        `default:"." placeholder:"DIR" help:"Directory for the script of a counterexample. Default: the current one."`
}

// Validate is called by the parser.
func (k *Command) Validate() error {
	switch _, err := memory.ParseBudget(k.Memory); {
	case err != nil:
		return fmt.Errorf("--memory: %w", err)
	case k.For <= 0:
		return errors.New("--for must be positive")
	case k.Short && ((!k.All && !k.List) || len(k.Profiles) > 0):
		return errors.New("--short needs --all or --list, and no names of profiles")
	case k.All && len(k.Profiles) > 0:
		return errors.New("give either --all or the names of profiles")
	}
	return new(Profile).Set(k.Set)
}

// Execute runs the searches and returns their combined verdict. After a mistake in the input or an
// interrupt, the verdict is empty.
func (k *Command) Execute(ctx context.Context, out, progress io.Writer) (Verdict, error) {
	profiles, err := k.choose()
	if err != nil {
		return "", err
	}
	if k.List {
		w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
		fmt.Fprintln(w, "PROFILE\tQUICK\tBOUNDS\tSUBJECT")
		for _, p := range profiles {
			bounds, _ := p.Scope()
			fmt.Fprintf(w, "%s\t%v\t%s\t%s\n", p.Name, p.Quick, bounds, p.Title)
		}
		return Complete, w.Flush()
	}

	results := summary{names: map[Verdict][]string{}}
	states := 0
	for _, p := range profiles {
		r, failed := k.search(ctx, out, progress, p)
		switch expected := p.Unsafe && len(k.Profiles) == 0; {
		case failed != nil:
			return "", failed
		case r.Verdict == Violation && !expected:
			return Violation, k.report(out, p, r.Counterexample)
		case r.Verdict == Violation:
			fmt.Fprintf(out, "  That is expected; `%s %s` shows the run.\n", k.Program, p.Name)
		case r.Verdict == Complete && expected:
			return "", fmt.Errorf("%s did not find its expected violation", p.Name)
		}
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		states += r.States
		results.add(p, r)
	}

	k.printCoverage(out, profiles, states)
	return results.conclude(out), nil
}

// printCoverage says what the verdict covers, and what it does not.
func (k *Command) printCoverage(out io.Writer, searched []*Profile, states int) {
	var sizes []string
	skipped := Profiles()
	for _, p := range searched {
		sizes = append(sizes, p.voters())
		skipped = slices.DeleteFunc(skipped, func(other *Profile) bool { return other.Name == p.Name })
	}
	slices.Sort(sizes) // each is one digit
	fmt.Fprintf(out, "searched %s, %d states; voters: %s\n",
		human.Count(len(searched), "profile"), states, strings.Join(slices.Compact(sizes), ", "))
	if len(skipped) > 0 {
		fmt.Fprintf(out, "skipped %s; `%s --all` skips none\n", human.Count(len(skipped), "built-in profile"), k.Program)
	}
}

func (k *Command) choose() (chosen []*Profile, err error) {
	builtIn := Profiles()
	if len(k.Profiles) == 0 {
		if len(k.Set) > 0 {
			return nil, fmt.Errorf(
				"--set needs the name of a profile or script, as in: %s recovery --set writes=2", k.Program,
			)
		}
		return slices.DeleteFunc(builtIn, func(p *Profile) bool {
			return (!p.Quick && !k.All && !k.List) || (p.Long && k.Short)
		}), nil
	}
	for _, name := range k.Profiles {
		var p *Profile
		if i := slices.IndexFunc(builtIn, func(p *Profile) bool { return p.Name == name }); i >= 0 {
			p = builtIn[i]
		} else {
			p, err = k.readProfile(name)
			if err != nil {
				return nil, err
			}
		}
		if err := p.Set(k.Set); err != nil {
			return nil, err
		}
		chosen = append(chosen, p)
	}
	return chosen, nil
}

func (k *Command) readProfile(name string) (*Profile, error) {
	if filepath.Ext(name) == ".scenario" {
		return nil, fmt.Errorf("%s is a scenario, not a .trace script: run it with quoll sim", name)
	}
	text, err := memory.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is neither a file nor a profile; `%s --list` shows the profiles", name, k.Program)
	} else if err != nil {
		return nil, err
	}
	return Parse(name, text)
}

// progressInterval is how often a running search prints its size.
const progressInterval = 5 * time.Second

func (k *Command) search(ctx context.Context, out, progress io.Writer, p *Profile) (*result, error) {
	bounds, omitted := p.Scope()
	fmt.Fprintf(out, "%s: %s\n  start:  %s\n  bounds: %s\n  omits:  %s\n", p.Name, p.Title, p.Start(), bounds, omitted)
	if own := p.ownInvariants(); len(own) > 0 {
		fmt.Fprintf(out, "  checks: also %s\n", strings.Join(own, ", "))
	}
	if line := p.deviation(); line != 0 {
		fmt.Fprintf(out, "  Warning: line %d does not match its transcript; did another build record it?\n", line)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, k.For, errors.New("the time limit was reached"))
	defer cancel()
	size := func(r *result) string {
		return fmt.Sprintf("depth %d, %d states, %d transitions, %v, %s",
			r.Depth, r.States, r.Transitions, r.Elapsed.Round(10*time.Millisecond), human.Bytes(r.Memory))
	}
	limit, _ := memory.ParseBudget(k.Memory)
	due := progressInterval
	r, err := runSearch(ctx, p, options{Memory: limit, Progress: func(r *result) {
		if r.Elapsed >= due {
			due = r.Elapsed + progressInterval
			fmt.Fprintf(progress, "  ... %s\n", size(r))
		}
	}})
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "  %s: %s\n", r.Verdict, size(r))
	switch {
	case r.Verdict == Violation:
		fmt.Fprintf(out, "  %v\n", r.Counterexample.Broken)
	case r.Verdict == Incomplete:
		fmt.Fprintf(out, "  No run of up to %d steps has a violation, but %v.\n", r.Depth, r.Stopped)
	case len(r.Missed) > 0:
		fmt.Fprintf(out, "  In no run does this happen, although the profile exists for it: %s.\n", strings.Join(r.Missed, "; "))
	case r.Verdict == Inconclusive:
		fmt.Fprintln(out, "  No run commits a write, so the search shows nothing about lost writes.")
	case r.Progress == 0:
		fmt.Fprintf(out, "  Warning: found no run that %s after its faults; the bounds may be too small.\n", p.goal())
	default:
		fmt.Fprintf(out, "  A run %s after its faults in %d steps. Chance of a hash collision: %.0e.\n",
			p.goal(), r.Progress, r.CollisionChance())
	}
	return r, nil
}

// report prints a counterexample and saves its script, unless the user's script is the whole run.
func (k *Command) report(out io.Writer, p *Profile, run *counterexample) error {
	fmt.Fprintln(out, "\nWhat happens:")
	run.explain(out)
	fmt.Fprintln(out, "\nEvery event, with each message drawn when it arrives:")
	run.diagram(out)
	fmt.Fprintf(out, "\nviolation: %v\n", run.Broken)
	if run.Setup == 0 {
		return nil
	}
	name := filepath.Join(k.Out, strings.TrimSuffix(filepath.Base(p.Name), ".trace")+"-violation.trace")
	if err := errors.Join(os.MkdirAll(k.Out, 0o777), os.WriteFile(name, []byte(run.script()), 0o666)); err != nil {
		return fmt.Errorf("the script was not saved; choose another --out: %w", err)
	}
	fmt.Fprintf(out, "Replay it with the same build: %s %s\n", k.Program, name)
	return nil
}
