package mutants

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/scanner"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Mandatory is the highest number among M1 to M40 that may never be exempted.
const Mandatory = 15

// Edit replaces Old by New in a file. Old must occur exactly once. It is matched against the code
// without its comments, so rewording a comment never breaks a mutant. If Old is empty, New is
// appended to the file.
type Edit struct {
	File string // relative to the module root
	Old  string
	New  string
}

// Mutant is one bug.
type Mutant struct {
	ID    string // such as M4, or M3a for a variant
	Title string
	Rules string // the rules of docs/study/RULES.md that it breaks, separated by spaces
	Edits []Edit

	// Adapted explains how the original bug was mapped to this code, if that is not obvious.
	Adapted string

	// Expect names the checks that may catch it first. REFINE is the check against the paper's
	// protocol, and panic is an assertion in the server.
	Expect []string

	// Faults are the values of `quoll sim --faults` that expose it. They are forced only if
	// ordinary seeds miss the mutant.
	Faults []string

	// Poison builds it with the tag poison, without which a stale reference rarely shows.
	Poison bool

	// Tests is a package whose tests catch what the simulator may miss, such as a slow election.
	// They run if the first seeds miss the mutant.
	Tests string

	// Run selects among those tests, as go test -run does. Set it if the package is slow.
	Run string

	// Profile is a profile of `quoll explore` that catches it.
	Profile string

	// Exempt is the reason why it may survive. If empty, it must be caught.
	Exempt string
}

// All returns every mutant, ordered by ID.
func All() []Mutant {
	all := slices.Concat(broadcast, synchronization, roles, elections, storage, trees, clients, rejoin, own, histories,
		quorums, followerCommit, leases, replays, refinement, aliases, watermarks)
	slices.SortFunc(all, func(a, b Mutant) int {
		return cmp.Or(cmp.Compare(a.Number(), b.Number()), strings.Compare(a.ID, b.ID))
	})
	return all
}

// Number returns the number in the ID, or 0 if there is none.
func (m *Mutant) Number() int {
	n, err := strconv.Atoi(strings.Trim(m.ID, "Mabcdefgh"))
	if err != nil {
		return 0
	}
	return n
}

// Mandatory reports whether the mutant may never be exempted.
func (m *Mutant) Mandatory() bool {
	n := m.Number()
	return (n > 0 && n <= Mandatory) || n >= firstOwn
}

// Files applies the edits to the module at root and returns the edited files by name.
func (m *Mutant) Files(root string) (map[string]string, error) {
	sources, edits := map[string]string{}, map[string][]Edit{}
	for _, e := range m.Edits {
		if _, ok := sources[e.File]; !ok {
			source, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(e.File)))
			if err != nil {
				return nil, fmt.Errorf("mutant %s: %w", m.ID, err)
			}
			sources[e.File] = WithoutComments(string(source))
		}
		edits[e.File] = append(edits[e.File], e)
	}
	files := map[string]string{}
	for name, source := range sources {
		mutated, err := apply(source, edits[name])
		if err != nil {
			return nil, fmt.Errorf("mutant %s: %w", m.ID, err)
		}
		files[name] = mutated
	}
	return files, nil
}

// WithoutComments returns Go source without its line comments, other than compiler directives. A
// comment that has a line to itself is removed with that line.
func WithoutComments(source string) string {
	file := token.NewFileSet().AddFile("", -1, len(source))
	var s scanner.Scanner
	s.Init(file, []byte(source), nil, scanner.ScanComments)
	var b strings.Builder
	done := 0
	for pos, kind, text := s.Scan(); kind != token.EOF; pos, kind, text = s.Scan() {
		if kind != token.COMMENT || !strings.HasPrefix(text, "//") || strings.HasPrefix(text, "//go:") {
			continue
		}
		start := file.Offset(pos)
		code := strings.TrimRight(source[:start], " \t")
		b.WriteString(code[done:])
		done = start + len(text)
		if code == "" || strings.HasSuffix(code, "\n") {
			done = min(done+1, len(source))
		}
	}
	return b.String() + source[done:]
}

// apply makes the edits of one file. They all refer to the original text and must not overlap.
func apply(source string, edits []Edit) (string, error) {
	at := func(e Edit) int { return strings.LastIndex(source, e.Old) }
	for _, e := range edits {
		if n := strings.Count(source, e.Old); n != 1 && e.Old != "" {
			return "", fmt.Errorf("%s must contain this code once, but has %d matches:\n%s", e.File, n, e.Old)
		}
	}
	edits = slices.SortedFunc(slices.Values(edits), func(a, b Edit) int { return at(a) - at(b) })
	var b strings.Builder
	done := 0
	for _, e := range edits {
		if at(e) < done {
			return "", fmt.Errorf("%s: two edits overlap at:\n%s", e.File, e.Old)
		}
		b.WriteString(source[done:at(e)])
		b.WriteString(e.New)
		done = at(e) + len(e.Old)
	}
	b.WriteString(source[done:])
	return b.String(), nil
}

// Overlay writes the edited files under dir and returns the argument for go build -overlay.
func (m *Mutant) Overlay(root, dir string) (string, error) {
	files, err := m.Files(root)
	if err != nil {
		return "", err
	}
	return WriteOverlay(root, filepath.Join(dir, m.ID), files)
}

// WriteOverlay is like Overlay for arbitrary file contents, keyed by path relative to root.
func WriteOverlay(root, dir string, files map[string]string) (string, error) {
	replace := map[string]string{}
	for name, source := range files {
		to := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(to), 0o750); err != nil {
			return "", err
		}
		if err := os.WriteFile(to, []byte(source), 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(root, filepath.FromSlash(name))] = to
	}
	b, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, b, 0o600)
}

// ModuleRoot returns the root of the module that contains the working directory.
func ModuleRoot(ctx context.Context) (string, error) {
	b, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOMOD: %w", err)
	}
	file := strings.TrimSpace(string(b))
	if filepath.Base(file) != "go.mod" {
		return "", errors.New("run this command inside the module")
	}
	return filepath.Dir(file), nil
}
