//go:build linux

package main

import (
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
	"syscall"
	"time"
)

const (
	resultsDir = "build/release-check"
	// stepLimit is the longest that a step may take.
	stepLimit = 150 * time.Minute
)

// result is a line of the journal.
type result struct {
	Step, Commit, Command string
	Passed, Shortened     bool
	Counts                string
	Began                 time.Time
	Seconds               int
	Log                   string
}

// gate runs steps on one commit.
type gate struct {
	root, commit string
	results      []result // of all commits, oldest first
	limit        time.Duration
	out          io.Writer
	lock         *os.File // held by run
}

func openGate(ctx context.Context, root string, out io.Writer) (*gate, error) {
	g := &gate{root: root, limit: stepLimit, out: out}
	text, err := os.ReadFile(g.journal())
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for line := range bytes.Lines(text) {
		var r result
		if json.Unmarshal(line, &r) == nil {
			g.results = append(g.results, r)
		} else if len(bytes.TrimSpace(line)) > 0 {
			fmt.Fprintf(out, "ignoring a corrupt result in %s; check the output of its step: %q\n", g.journal(), line)
		}
	}
	g.commit, err = g.git(ctx, "rev-parse", "HEAD")
	return g, err
}

func (g *gate) journal() string { return filepath.Join(g.root, resultsDir, "results.jsonl") }

func (g *gate) git(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "git", append([]string{"-C", g.root}, args...)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("the gate needs a git clone: git %s: %w: %s", args[0], err, bytes.TrimSpace(out))
	}
	return strings.TrimSpace(string(out)), nil
}

// checkFrozen fails unless the working tree is exactly the commit that the results will name.
func (g *gate) checkFrozen(ctx context.Context) error {
	changes, err := g.git(ctx, "status", "--porcelain", "--untracked-files=normal")
	if err != nil {
		return err
	}
	if changes != "" {
		return fmt.Errorf("the working tree differs from %.8s; commit or remove these changes:\n%s", g.commit, changes)
	}
	head, err := g.git(ctx, "rev-parse", "HEAD")
	if err == nil && head != g.commit {
		return fmt.Errorf("HEAD has moved from %.8s to %.8s; run the gate in a clone of its own", g.commit, head)
	}
	return err
}

// passed reports whether a step has passed on this commit, in full or as shortened now. A failure
// stands until the same command or a full run passes, because another may end before the cause.
func (g *gate) passed(s step) (passed bool) {
	failed := map[string]bool{}
	for _, r := range g.results {
		switch {
		case r.Commit != g.commit || r.Step != s.name:
		case !r.Passed:
			failed[r.Command] = true
		case r.Shortened:
			delete(failed, r.Command)
			passed = passed || r.Command == s.command
		default:
			clear(failed)
			passed = true
		}
	}
	return passed && len(failed) == 0
}

// run runs the steps that have not passed. It goes on after a failure, so that repairs can be batched.
func (g *gate) run(ctx context.Context, steps []step) error {
	if err := g.checkFrozen(ctx); err != nil {
		return err
	}
	if err := g.acquire(); err != nil {
		return err
	}
	defer g.release()
	for _, s := range steps {
		if g.passed(s) {
			continue
		}
		r, err := g.execute(ctx, s)
		if err == nil {
			err = g.save(r)
		}
		if err != nil {
			return fmt.Errorf("%s has no result: %w", s.name, err)
		}
	}
	return nil
}

// acquire keeps other gates out of the clone, whose build directory the campaigns share.
func (g *gate) acquire() (err error) {
	dir := filepath.Join(g.root, resultsDir)
	err = os.MkdirAll(dir, 0o755)
	if err != nil {
		return err
	}
	g.lock, err = os.Open(dir)
	if err != nil {
		return err
	}
	err = syscall.Flock(int(g.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if err != nil {
		g.release()
	}
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return fmt.Errorf("another gate or one of its steps is still running; fuser -v %s lists them", dir)
	}
	return err
}

func (g *gate) release() {
	_ = syscall.Flock(int(g.lock.Fd()), syscall.LOCK_UN) // otherwise the last close unlocks it
	_ = g.lock.Close()
}

// execute returns an error only if the step has neither passed nor failed.
func (g *gate) execute(ctx context.Context, s step) (result, error) {
	r := result{Step: s.name, Commit: g.commit, Command: s.command, Shortened: s.shortened, Began: time.Now()}
	dir := filepath.Join(g.root, resultsDir)
	log, err := os.CreateTemp(dir, fmt.Sprintf("%.8s-%s-*.log", g.commit, strings.ReplaceAll(s.name, "/", "-")))
	if err != nil {
		return r, err
	}
	r.Log = log.Name()
	fmt.Fprintf(g.out, "== %s: %s\n   the output is in %s\n", s.name, s.command, r.Log)

	limited, cancel := context.WithTimeout(ctx, g.limit)
	defer cancel()
	var output bytes.Buffer
	cmd := exec.CommandContext(limited, "sh", "-c", s.command)
	cmd.Dir = g.root
	// The recorded command must be all that selects the builds and the seeds.
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "CANDIDATE=", "BASELINE=")
	cmd.Stdout = io.MultiWriter(log, &output)
	cmd.Stderr = cmd.Stdout
	cmd.ExtraFiles = []*os.File{g.lock} // so that it stays locked if the step outlives a killed gate
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	failure := cmd.Run()
	err = log.Close()
	if ctx.Err() != nil {
		return r, errors.New("interrupted; the same command resumes here")
	}
	err = errors.Join(err, g.checkFrozen(ctx))
	if err != nil {
		return r, err
	}

	r.Seconds = int(time.Since(r.Began).Seconds())
	r.Counts = strings.Join(regexp.MustCompile(s.counts).FindAllString(output.String(), -1), "; ")
	switch {
	case limited.Err() != nil:
		fmt.Fprintf(g.out, "   FAILED: it took longer than %v\n", g.limit)
	case failure != nil:
		fmt.Fprintf(g.out, "   FAILED: %v\n", failure)
	case r.Counts == "":
		fmt.Fprintf(g.out, "   FAILED: the output has no counts that match %s\n", s.counts)
	default:
		r.Passed = true
		fmt.Fprintf(g.out, "   passed: %s\n", r.Counts)
	}
	return r, nil
}

func (g *gate) save(r result) error {
	g.results = append(g.results, r)
	f, err := os.OpenFile(g.journal(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString("\n") // ends a torn line
	return errors.Join(err, json.NewEncoder(f).Encode(r), f.Sync(), f.Close())
}

// report prints a Markdown table with all results of each step on the latest commit that has any, so
// a failure stays visible after a rerun has passed. It fails unless all have passed on this commit.
func (g *gate) report(steps []step) error {
	fmt.Fprintln(g.out, "\n| step | commit | result | counts | command |\n|---|---|---|---|---|")
	var missing []string
	for _, s := range steps {
		latest := append(g.latest(s, false), g.latest(s, true)...)
		if len(latest) == 0 {
			fmt.Fprintf(g.out, "| %s | | not run | | `%s` |\n", s.name, s.command)
		}
		for _, r := range latest {
			verdict := "FAILED"
			if r.Passed {
				verdict = "passed"
			}
			if r.Shortened {
				verdict += ", shortened"
			}
			fmt.Fprintf(g.out, "| %s | %.8s | %s | %s | `%s` |\n", s.name, r.Commit, verdict, r.Counts, r.Command)
		}
		switch {
		case g.passed(s):
		case slices.ContainsFunc(latest, func(r result) bool { return r.Commit == g.commit && r.Shortened }):
			missing = append(missing, s.name+" (a shortened run needs the same -for, and clears no other failure)")
		default:
			missing = append(missing, s.name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("%.8s has not passed %s", g.commit, strings.Join(missing, ", "))
	}
	return nil
}

// latest returns the results of a step's full or shortened runs on this commit or, if there are
// none, on the last that has any.
func (g *gate) latest(s step, shortened bool) []result {
	byCommit, last := map[string][]result{}, ""
	for _, r := range g.results {
		if r.Step == s.name && r.Shortened == shortened {
			byCommit[r.Commit] = append(byCommit[r.Commit], r)
			last = r.Commit
		}
	}
	if own := byCommit[g.commit]; len(own) > 0 {
		return own
	}
	return byCommit[last]
}
