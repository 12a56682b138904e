package testcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"quoll/jepsen/sim"
)

// validateScenario rejects the flags that do not apply to a scenario.
func (s *simCmd) validateScenario() error {
	if s.Plan != "" || s.Servers != "" || s.Observers != 2 || s.Faults != nil || s.Workload != "" || s.Checks != nil || s.JSON ||
		s.Seed != "" || s.Seeds != "" || s.Shrink || s.Stop || s.For != 0 {
		return errors.New("a scenario takes only --trace and --out")
	}
	return nil
}

// scenario plays the scenario file.
func (r *simReport) scenario() error {
	file, err := os.ReadFile(r.File)
	if err != nil {
		return err
	}
	script, err := sim.ReadScenario(file)
	if err == nil {
		err = r.play(script)
	}
	if err != nil && r.Ctx.Err() == nil {
		return fmt.Errorf("%s: %w", r.File, err)
	}
	return err
}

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
		r.print("  FAILED: %s\n", strings.ReplaceAll(v.Describe(), "\n", "\n  "))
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
