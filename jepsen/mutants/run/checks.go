package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"quoll/internal/platform"
	"quoll/jepsen/mutants/draw"
)

// check is a command that may catch a random mutant: one test, or some seeds of the simulator or of
// the whole-server tests.
type check struct {
	name    string
	dir     string
	command []string

	took    time.Duration   // without a mutant
	reaches map[string]bool // the IDs of the mutants whose statement it runs: it cannot notice others
}

const (
	shellPackage = "./jepsen/shell"
	seedsPerRun  = 10 // of the simulator, for each run of whole servers
)

// buildChecks compiles the tests and the program with an overlay, and returns the checks that the command line wants.
func (h *hunt) buildChecks(ctx context.Context, overlay string) (all []*check, err error) {
	dirs, err := h.output(ctx, "go", "list", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}", "./...")
	if err != nil {
		return nil, err
	}
	for dir := range strings.Lines(dirs) {
		var some []*check
		some, err = h.buildTests(ctx, overlay, strings.TrimSpace(dir))
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	program := filepath.Join(h.dir, "quoll")
	for _, seeds := range spans(h.from, h.seeds) {
		all = append(all, &check{name: "quoll sim --seeds " + seeds, command: []string{program, "sim", "--stop", "--seeds", seeds}})
	}
	all = slices.DeleteFunc(all, func(c *check) bool { return !h.checks.MatchString(c.name) })
	return all, h.build(ctx, wholeProgram, program, overlay)
}

// buildTests returns a check for each test of the package in dir. The tools have none: their tests are not about the server, or compile
// one of their own.
func (h *hunt) buildTests(ctx context.Context, overlay, dir string) (all []*check, err error) {
	pkg := "." + filepath.ToSlash(strings.TrimPrefix(dir, h.root))
	if strings.HasPrefix(pkg, "./cmd/") || (strings.HasPrefix(pkg, "./jepsen/") && pkg != shellPackage && pkg != "./jepsen/sim") {
		return nil, nil
	}
	binary := filepath.Join(h.dir, pkg, "all.test")
	_, err = h.output(ctx, "go", "test", "-c", "-vet=off", "-pgo=off", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, pkg)
	if err != nil {
		return nil, err
	}
	if pkg == shellPackage {
		for _, seeds := range spans(h.from, h.seeds/seedsPerRun) {
			command := []string{binary, "-test.run=^TestRuns$", "-seeds", seeds, "-out", "."}
			all = append(all, &check{name: "seeds " + seeds + " of " + pkg, command: command})
		}
		return all, nil
	}
	names, err := h.output(ctx, binary, "-test.list=^(Test|Fuzz|Example)")
	for name := range strings.FieldsSeq(names) {
		all = append(all, &check{name: name + " of " + pkg, dir: dir, command: []string{binary, "-test.failfast", "-test.run=^" + name + "$"}})
	}
	return all, err
}

// spans cuts n seeds into parts that double, because the first few seeds catch most mutants.
func spans(from, n uint64) (all []string) {
	for size := uint64(2); n > 0; size *= 2 {
		size = min(size, n)
		all = append(all, fmt.Sprintf("%d-%d", from, from+size-1))
		from, n = from+size, n-size
	}
	return all
}

// output runs a command in the root of the module.
func (h *hunt) output(ctx context.Context, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stderr = h.root, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return string(out), nil
}

// survey runs c without a mutant, and notes how long that takes and which mutants it reaches. Files are made below scratch.
func (c *check) survey(ctx context.Context, scratch string) (failure string, err error) {
	reached, err := os.MkdirTemp(scratch, "")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(reached)
	begin := time.Now()
	failure, err = c.run(ctx, scratch, draw.ReachedVariable+"="+reached, testsEnd)
	if err != nil {
		return "", err
	}
	c.took, c.reaches = time.Since(begin), map[string]bool{}
	files, err := os.ReadDir(reached)
	for _, f := range files {
		c.reaches[f.Name()] = true
	}
	return failure, err
}

// against runs c with a mutant.
func (c *check) against(ctx context.Context, scratch, id string) (failure string, err error) {
	return c.run(ctx, scratch, draw.ActiveVariable+"="+id, 10*time.Second+5*c.took)
}

// noEnd is the failure of a check that takes many times as long as it should.
const noEnd = "timed out"

// run returns the end of what c has printed if it fails, and "" if it passes. A check without a directory runs in a new one.
func (c *check) run(ctx context.Context, scratch, variable string, limit time.Duration) (failure string, err error) {
	tmp, err := os.MkdirTemp(scratch, "")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tmp)
	running, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cmd := bounded(running, c.command[0], c.command[1:]...)
	cmd.Dir = cmp.Or(c.dir, tmp)
	cmd.Env = append(cmd.Environ(), variable, "TMPDIR="+tmp, "RAPID_SHRINKTIME=1ms")
	cmd.SysProcAttr = platform.ProcessGroup(true) // some tests start processes, which have to end with them
	cmd.Cancel = func() error { return platform.SignalGroup(cmd.Process.Pid, syscall.SIGKILL) }
	var out tail
	cmd.Stdout = &out
	cmd.Stderr = &out
	cmd.WaitDelay = limit
	err = cmd.Run()
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case running.Err() != nil:
		return noEnd, nil
	case errors.As(err, &exit):
		return serverLog.ReplaceAllString(string(out), "") + exit.Error(), nil
	default:
		return "", err
	}
}

// serverLog matches the lines that servers log in tests. They would hide what failed.
var serverLog = regexp.MustCompile(`(?m)^.* level=.*\n`)

// tail keeps the last bytes that are written to it. A mutant may print without end.
type tail []byte

func (t *tail) Write(b []byte) (int, error) {
	const most = 64 << 10
	*t = append(*t, b...)
	*t = (*t)[max(0, len(*t)-most):]
	return len(b), nil
}
