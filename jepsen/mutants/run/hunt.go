package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"quoll/jepsen/mutants"
)

// hunt searches for the checks that catch mutants.
type hunt struct {
	options
	root     string // of the module
	dir      string // for files that nobody needs later
	progress io.Writer
	saying   sync.Mutex
}

// finding is the first failure in a series of seeds, as `quoll sim --json` reports it. Check is
// empty if no seed failed.
type finding struct {
	Seed  uint64 `json:"seed"`
	Check string `json:"check"`
	Text  string `json:"text"`
	Seeds uint64 `json:"seeds"` // that were run, this one included
}

// known looks for what notices the mutants that people have chosen.
func (h *hunt) known(ctx context.Context) (verdicts []verdict, err error) {
	chosen, err := choose(mutants.All(), h.only)
	if err != nil {
		return nil, err
	}
	if h.tests {
		chosen = slices.DeleteFunc(chosen, func(m mutants.Mutant) bool { return m.Tests == "" })
	} else if h.explore {
		chosen = slices.DeleteFunc(chosen, func(m mutants.Mutant) bool { return m.Profile == "" })
	} else if !h.bare {
		for _, poisoned := range []bool{false, true} {
			if !slices.ContainsFunc(chosen, func(m mutants.Mutant) bool { return m.Poison == poisoned }) {
				continue
			}
			err = h.original(ctx, poisoned)
			if err != nil {
				return nil, err
			}
		}
	}
	for i := range chosen {
		v, err := h.one(ctx, &chosen[i])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", chosen[i].ID, err)
		}
		verdicts = append(verdicts, v)
	}
	return verdicts, nil
}

// original demands that what is not mutated survives: or a mutant would be caught by what has nothing
// to do with it.
func (h *hunt) original(ctx context.Context, poisoned bool) error {
	begin := time.Now()
	binary := filepath.Join(h.dir, "original", "quoll")
	if err := h.build(ctx, h.simulator(), binary, "", tags(poisoned)...); err != nil {
		return err
	}
	f, err := h.simulate(ctx, binary, h.seeds, nil)
	if err != nil {
		return err
	}
	if f.Check != "" {
		return fmt.Errorf("the unmodified program fails with seed %d: %s: %s", f.Seed, f.Check, f.Text)
	}
	fmt.Fprintf(h.progress, "the unmodified program passes %d seeds (%.0f s)\n", f.Seeds, time.Since(begin).Seconds())
	return nil
}

// one builds a mutant and looks for a check that catches it.
func (h *hunt) one(ctx context.Context, m *mutants.Mutant) (v verdict, err error) {
	begin := time.Now()
	v = verdict{Mutant: *m, how: "draw"}
	overlay, err := m.Overlay(h.root, h.dir)
	if err != nil {
		return v, err
	}
	switch searched := h.explore || (len(m.Expect) == 0 && m.Tests == ""); {
	case searched && m.Profile != "":
		v.Run = "TestProfiles/^" + regexp.QuoteMeta(m.Profile) + "$"
		err = h.test(ctx, &v, overlay, "./internal/study/explore", "-all")
	case m.Tests == stressPackage:
		err = h.stress(ctx, &v, overlay)
	case h.tests:
		err = h.test(ctx, &v, overlay, v.Tests)
	default:
		err = h.tryAll(ctx, &v, overlay)
	}
	if err != nil {
		return v, err
	}
	v.took = time.Since(begin) - v.builds
	fmt.Fprintf(h.progress, "%-5s %s; seeds: %s (%.0f s, built in %.0f s)  %s\n", m.ID, v.caught(), v.tries(),
		v.took.Seconds(), v.builds.Seconds(), brief(v.found.Text))
	return v, nil
}

// firstSeeds is the number of seeds that catches most mutants.
const firstSeeds = 40

// tryAll tries the cheapest checks first: a few seeds, the tests that the mutant names, all seeds.
func (h *hunt) tryAll(ctx context.Context, v *verdict, overlay string) error {
	begin, binary := time.Now(), filepath.Join(h.dir, v.ID, "quoll")
	err := h.build(ctx, h.simulator(), binary, overlay, tags(v.Poison)...)
	if err != nil {
		return err
	}
	v.builds = time.Since(begin)
	err = h.trySeeds(ctx, v, binary, min(firstSeeds, h.seeds))
	if err == nil && v.found.Check == "" && v.Tests != "" {
		err = h.test(ctx, v, overlay, v.Tests)
	}
	if err == nil && v.found.Check == "" && h.seeds > firstSeeds {
		err = h.trySeeds(ctx, v, binary, h.seeds)
	}
	return err
}

// trySeeds runs seeds with the faults that they generate, and then with those that the mutant names.
func (h *hunt) trySeeds(ctx context.Context, v *verdict, binary string, seeds uint64) (err error) {
	v.how = "draw"
	v.found, err = h.simulate(ctx, binary, seeds, nil)
	if err == nil && v.found.Check == "" && len(v.Faults) > 0 {
		v.how = "forced"
		v.found, err = h.simulate(ctx, binary, seeds, v.Faults)
	}
	return err
}

const wholeProgram = "./cmd/quoll"

// simulator returns the package that runs the seeds. A program that is kept can also trace them.
func (h *hunt) simulator() string {
	if h.keep != "" {
		return wholeProgram
	}
	return "./jepsen/mutants/internal/seeds"
}

// tags returns the flags of the go command for a value of Mutant.Poison.
func tags(poisoned bool) []string {
	if poisoned {
		return []string{"-tags=poison"}
	}
	return nil
}

// build makes a program, with files replaced if there is an overlay.
func (h *hunt) build(ctx context.Context, program, binary, overlay string, flags ...string) error {
	args := []string{"build", "-pgo=off", "-ldflags=-s -w", "-o", binary} // without what only debuggers want
	if program != wholeProgram {
		args = append(args, "-gcflags=quoll/...=-dwarf=false -l -c=1") // compiling takes longer than running
	}
	if overlay != "" {
		args = append(args, "-overlay", overlay)
	}
	build := exec.CommandContext(ctx, "go", slices.Concat(args, flags, []string{program})...)
	build.Dir = h.root
	build.Env = append(os.Environ(), "GOGC=800") // makes the compiler faster
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	return nil
}

// hangs is how long a run of the simulator or of tests may go on after it should have ended.
const hangs = 2 * time.Minute

// simulate runs seeds against a program until one fails. This is all that is known here of the
// command's arguments and of what it prints.
func (h *hunt) simulate(ctx context.Context, binary string, seeds uint64, faults []string) (finding, error) {
	args := []string{
		"sim", "--seeds", fmt.Sprintf("%d-%d", h.from, h.from+seeds-1), "--for", h.limit.String(), "--stop", "--json",
	}
	if len(faults) > 0 {
		args = append(args, "--faults", strings.Join(faults, ","))
	}
	running, cancel := context.WithTimeout(ctx, h.limit+hangs)
	defer cancel()
	sim := bounded(running, binary, args...)
	var stdout, stderr bytes.Buffer
	sim.Stdout, sim.Stderr = &stdout, &stderr
	failed := sim.Run()
	if ctx.Err() != nil {
		return finding{}, ctx.Err()
	}
	if running.Err() != nil {
		return finding{Check: "a hang"}, nil
	}
	f, err := parseFinding(&stdout)
	switch {
	case err != nil:
		return f, err
	case f.Check != "":
		return f, nil
	case failed == nil && f.Seeds > 0:
		return f, nil
	case strings.Contains(stderr.String(), "\ngoroutine "): // a stack that overflows, a deadlock
		return finding{Check: "panic", Text: stderr.String(), Seeds: f.Seeds}, nil
	default:
		return f, fmt.Errorf("%s %s: %w\n%s", binary, strings.Join(args, " "), failed, stderr.String())
	}
}

// parseFinding reads lines of JSON: the failure, if there was one, and the sum.
func parseFinding(r io.Reader) (f finding, err error) {
	for d := json.NewDecoder(bufio.NewReader(r)); ; {
		var line finding
		err = d.Decode(&line)
		if errors.Is(err, io.EOF) {
			return f, nil
		}
		if err != nil {
			return f, fmt.Errorf("quoll sim --json: %w", err)
		}
		if line.Check != "" {
			return line, nil
		}
		f = line
	}
}

// failedTest is how go test names a test that failed.
var failedTest = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)

// testsEnd is how long the tests of a package may take, also on a machine that has much else to do.
const testsEnd = 15 * time.Minute

// test asks the tests of a package.
func (h *hunt) test(ctx context.Context, v *verdict, overlay, tests string, flags ...string) error {
	command := []string{
		"test", "-vet=off", "-count=1", "-failfast", "-run", v.Run, "-overlay", overlay, "-timeout", testsEnd.String(),
	}
	if prefix := bounds(); prefix != nil {
		command = append(command, "-exec", strings.Join(prefix, " "))
	}
	test := exec.CommandContext(ctx, "go", slices.Concat(command, tags(v.Poison), []string{tests}, flags)...)
	test.Dir = h.root
	out, err := test.CombinedOutput()
	switch found := failedTest.FindSubmatch(out); {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil:
		return nil
	case bytes.Contains(out, []byte("panic: test timed out")):
		v.how, v.found = "tests", finding{Check: "a timeout in the tests of " + tests}
		return nil
	case found != nil:
		v.how, v.found = "tests", finding{Check: fmt.Sprintf("%s of %s", found[1], tests)}
		return nil
	case bytes.Contains(out, []byte("panic: ")):
		v.how, v.found = "tests", finding{Check: "a panic in the tests of " + tests}
		return nil
	default:
		return fmt.Errorf("go test %s: %w\n%s", tests, err, out)
	}
}

// bounds is the beginning of a command whose program may take so much memory: some bugs ask for more and more. Nil: there is no such command.
func bounds() []string {
	const most = 6 << 30
	if name, err := exec.LookPath("prlimit"); err == nil {
		return []string{name, fmt.Sprintf("--data=%d", most)}
	}
	return nil
}

func bounded(ctx context.Context, program string, args ...string) *exec.Cmd {
	all := slices.Concat(bounds(), []string{program}, args)
	return exec.CommandContext(ctx, all[0], all[1:]...)
}
