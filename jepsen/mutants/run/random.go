package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"quoll/jepsen/mutants"
	"quoll/jepsen/mutants/draw"
)

// huntRandom generates random mutants and looks for a check that catches each.
func (h *hunt) huntRandom(ctx context.Context) ([]verdict, error) {
	sources, err := draw.Load(ctx, h.root)
	if err != nil {
		return nil, err
	}
	all, err := h.generateAll(sources)
	if err != nil {
		return nil, err
	}
	overlay, err := mutants.WriteOverlay(h.root, h.dir, sources.Weave(all))
	if err != nil {
		return nil, err
	}
	checks, err := h.buildChecks(ctx, overlay)
	if err != nil {
		return nil, err
	}
	checks, err = h.survey(ctx, checks)
	if err != nil {
		return nil, err
	}
	verdicts := make([]verdict, len(all))
	err = inParallel(ctx, len(all), func(i int) (err error) {
		m, v := &all[i], &verdicts[i]
		*v, err = h.try(ctx, &m.Mutant, checks)
		if err == nil {
			h.say("%s %s (%s, %.0f s)\n    %s:%d: %s\n", m.ID, v.caught(), v.tries(), v.took.Seconds(), m.Edits[0].File, m.Line, m.Title)
		}
		return err
	})
	return verdicts, err
}

// generateAll generates the mutants that the command line asks for. A seed that yields a duplicate
// is skipped, and the next one is tried.
func (h *hunt) generateAll(sources *draw.Sources) (all []draw.Mutant, err error) {
	if h.seed == 0 {
		h.seed = uint64(rand.Uint32())
	}
	h.say("generating %d mutants; to repeat: -draw %d -seed %d\n", h.numRandom, h.numRandom, h.seed)
	list := func(s string) []string { return strings.FieldsFunc(s, func(r rune) bool { return r == ',' }) }
	only := list(h.only)
	for seed := h.seed; len(all) < h.numRandom && seed < h.seed+2*uint64(h.numRandom); seed++ {
		if len(only) > 0 && !slices.Contains(only, fmt.Sprintf("R%d", seed)) {
			continue
		}
		m, err := sources.Draw(seed, list(h.packages)...)
		if err != nil {
			return nil, err
		}
		if len(only) > 0 || !slices.ContainsFunc(all, func(other draw.Mutant) bool { return other.Title == m.Title }) {
			all = append(all, m)
		}
	}
	if len(all) < len(only) {
		return nil, fmt.Errorf("not all of %s were generated: pass the same -draw and -seed as before", h.only)
	}
	return all, nil
}

// survey runs each check without a mutant, and returns those that pass, the quickest first.
func (h *hunt) survey(ctx context.Context, checks []*check) ([]*check, error) {
	h.say("running %d checks without a mutant\n", len(checks))
	err := inParallel(ctx, len(checks), func(i int) error {
		failure, err := checks[i].survey(ctx, h.dir)
		if failure != "" {
			h.say("skipping %s, which fails without a mutant:\n%s\n", checks[i].name, failure)
			checks[i] = nil
		}
		return err
	})
	checks = slices.DeleteFunc(checks, func(c *check) bool { return c == nil })
	slices.SortStableFunc(checks, func(a, b *check) int { return cmp.Compare(a.took, b.took) })
	return checks, err
}

// try asks the checks that reach a mutant, until one notices it or the time is over. A check has to fail twice: a busy machine catches nothing.
func (h *hunt) try(ctx context.Context, m *mutants.Mutant, checks []*check) (v verdict, err error) {
	begin := time.Now()
	checks = slices.DeleteFunc(slices.Clone(checks), func(c *check) bool { return !c.reaches[m.ID] })
	v = verdict{Mutant: *m, how: "checks", reaching: len(checks)}
	v.Exempt = "either it is equivalent or a check is missing"
	for _, c := range checks {
		if time.Since(begin) > h.limit {
			break
		}
		v.asked++
		var failure string
		failure, err = c.against(ctx, h.dir, m.ID)
		if failure != "" {
			failure, err = c.against(ctx, h.dir, m.ID)
		}
		if err != nil {
			return v, err
		}
		if failure != "" {
			v.found = finding{Check: c.name, Text: failure}
			if failure == noEnd {
				v.found.Check += ": " + noEnd
			}
			break
		}
	}
	v.took = time.Since(begin)
	return v, nil
}

// inParallel calls do with 0 to n-1, as many at a time as there are processors, until ctx ends or a
// call fails.
func inParallel(ctx context.Context, n int, do func(i int) error) error {
	calls, stopped := errgroup.WithContext(ctx)
	calls.SetLimit(runtime.NumCPU())
	for i := 0; i < n && stopped.Err() == nil; i++ {
		calls.Go(func() error { return do(i) })
	}
	err := calls.Wait()
	return cmp.Or(context.Cause(ctx), err)
}

// say prints a progress message.
func (h *hunt) say(format string, args ...any) {
	h.saying.Lock()
	defer h.saying.Unlock()
	fmt.Fprintf(h.progress, format, args...)
}
