package testcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"quoll/cmd/internal/testcmd/sweep"
	"quoll/internal/memory"
	"quoll/internal/study/switches"
	"quoll/jepsen/sim"
)

// validateScenario rejects the flags that do not apply to a scenario.
func (s *simCmd) validateScenario() error {
	seeded := s.Seed != "" || s.Seeds != ""
	switch {
	case s.Plan != "" || s.Servers != "" || s.Observers != 2 || s.Faults != nil || s.Workload != "" || s.JSON || s.Workers != 0:
		return errors.New("--plan, --servers, --observers, --faults, --workload, --json and --workers do not apply to a scenario")
	case s.Sweep != nil && (seeded || s.Trace):
		return errors.New("--sweep cannot be combined with --seed, --seeds or --trace; use --set to look at one point")
	case s.Plot != nil && s.Sweep == nil:
		return errors.New("--plot requires --sweep")
	case s.Seeds == "" && (s.Stop || s.For != 0), s.Shrink && !seeded:
		return errors.New("with a scenario, --stop, --for and --shrink require --seeds")
	case s.Seeds != "" && s.Trace:
		return errors.New("--trace requires --seed, not --seeds")
	case s.For < 0 || s.ShrinkFor <= 0:
		return errors.New("--for and --shrink-for must be positive")
	}
	_, err := sweep.Parse(s.Sweep)
	return err
}

// scenario plays the scenario file.
func (r *simReport) scenario() error {
	file, err := memory.ReadFile(r.File)
	if err != nil {
		return err
	}
	script, err := sim.ReadScenario(file)
	for i := 0; i < len(r.Set) && err == nil; i++ {
		name, value, _ := strings.Cut(r.Set[i], "=")
		script, err = sim.SetParam(script, name, value)
	}
	if err == nil {
		script, err = sim.SetChecks(script, r.Checks)
	}
	switch {
	case err != nil:
	case r.Sweep != nil:
		err = r.sweep(script)
	case r.Seed != "" || r.Seeds != "":
		err = r.explore(script)
	default:
		err = r.play(script)
	}
	if err != nil && r.Ctx.Err() == nil {
		return fmt.Errorf("%s: %w", r.File, err)
	}
	return err
}

// sweep measures every combination of the parameters, and writes the table and its plot.
func (r *simReport) sweep(script string) error {
	table, err := sweep.Parse(r.Sweep)
	if err != nil {
		return err
	}
	points := table.Points()
	for i, point := range points {
		r.line("%d of %d: %s", i+1, len(points), table.Label(point))
		if stopped := interruptible(r.Ctx, func() { err = table.Measure(script, point) }); stopped != nil {
			return stopped
		}
		if err == nil {
			err = table.Check(r.Plot)
		}
		r.clearLine()
		if err != nil {
			return fmt.Errorf("with %s: %w", table.Label(point), err)
		}
	}
	return errors.Join(
		table.WriteText(r.Console.Out, r.Plot),
		r.write(r.stem()+".csv", table.WriteCSV),
		r.write(r.stem()+".svg", func(w io.Writer) error { return table.WriteSVG(w, r.stem(), r.Plot) }),
	)
}

// explore continues the scenario with each seed's random faults. It prints a single run in full.
func (r *simReport) explore(script string) error {
	from, count, err := r.seeds()
	if err != nil {
		return err
	}
	var best *sim.Violation // the shortest failure, preferably one that loses a write
	var bestScript string
	var bestSeed, ran, failed uint64
	for begin := time.Now(); ran < count && (!r.Stop || failed == 0) && (r.For == 0 || time.Since(begin) < r.For); ran++ {
		var extended string
		if stopped := interruptible(r.Ctx, func() { extended, err = sim.Explore(script, from+ran) }); stopped != nil {
			return stopped
		}
		var v *sim.Violation
		switch {
		case err != nil && !errors.As(err, &v):
			return err
		case count == 1 && !r.Shrink:
			return r.play(extended)
		case v == nil:
			continue
		}
		failed++
		r.print("FAILED seed %d: %s\n", from+ran, indented(v))
		if best == nil || (v.LostWrite && !best.LostWrite) || (v.LostWrite == best.LostWrite && len(extended) < len(bestScript)) {
			best = v
			bestScript = extended
			bestSeed = from + ran
		}
	}
	r.print("seeds: %d, %d failed\n", ran, failed)
	if failed == 0 || r.failed != nil {
		return r.failed
	}
	if r.Shrink {
		err = r.shrinkScenario(bestScript, bestSeed)
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("%d of %d seeds failed", failed, ran)
}

// shrinkScenario minimizes a failing script and writes it with its outcomes.
func (r *simReport) shrinkScenario(script string, seed uint64) error {
	var failure error
	if err := interruptible(r.Ctx, func() { script, failure = sim.Play(sim.ShrinkScenario(script, r.ShrinkFor), nil) }); err != nil {
		return err
	}
	if v := (*sim.Violation)(nil); errors.As(failure, &v) {
		script = "# " + v.Explanation + "\n" + script
	}
	name := fmt.Sprintf("%s-seed-%d.scenario", r.stem(), seed)
	if err := r.write(name, func(w io.Writer) error { _, err := io.WriteString(w, script); return err }); err != nil {
		return err
	}
	fmt.Fprintf(r.Err, "  replay: quoll sim %[1]s\n  watch:  quoll lab %[1]s\n", filepath.Join(r.traces(), name))
	return nil
}

func indented(v *sim.Violation) string { return strings.ReplaceAll(v.Describe(), "\n", "\n  ") }

// stem returns the scenario's file name without directory and extension.
func (s *simCmd) stem() string {
	return strings.TrimSuffix(filepath.Base(s.File), filepath.Ext(s.File))
}

// play plays a script once and prints its outcomes, after its steps with --trace.
func (r *simReport) play(script string) error {
	var recording sim.Recording
	var tracer sim.Tracer
	if r.Trace {
		tracer = &recording
	}
	var outcomes string
	var failure error
	if err := interruptible(r.Ctx, func() { outcomes, failure = sim.Play(script, tracer) }); err != nil {
		return err
	}
	if errors.Is(failure, switches.ErrNotBuilt) && !r.Trace {
		return r.playWithSwitches(script)
	}
	var v *sim.Violation
	if failure != nil && !errors.As(failure, &v) && len(recording.Steps) == 0 && !strings.Contains(outcomes, "\n  ") {
		return failure // nothing has happened yet
	}
	if r.Trace {
		transcript := sim.Transcript{W: r.Console.Out}
		for i := range recording.Steps {
			transcript.Step(recording.Steps[i])
		}
		if err := errors.Join(transcript.Err, r.files(r.stem(), recording.Steps, nil)); err != nil {
			return err
		}
	}
	r.print("%s", outcomes)
	if v != nil {
		r.print("  FAILED: %s\n", indented(v))
	}
	return errors.Join(failure, r.failed)
}

// interruptible waits for a simulation, which cannot be stopped, or abandons it when ctx ends.
func interruptible(ctx context.Context, simulate func()) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		simulate()
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
