//go:build linux

package main

import (
	"context"
	"go/scanner"
	"go/token"
	"path"
	"slices"
	"strings"
)

// changedPackages returns the directories whose Go code differs between a commit and the gate's,
// apart from comments and white space. Tests count, because they are what catches a mutant.
func (g *gate) changedPackages(ctx context.Context, since string) (map[string]bool, error) {
	diff, err := g.git(ctx, "diff", "--name-status", "--no-renames", since, g.commit, "--", "*.go")
	if err != nil {
		return nil, err
	}

	changed := map[string]bool{}
	for line := range strings.Lines(diff) {
		status, file, _ := strings.Cut(strings.TrimSpace(line), "\t")
		dir := path.Dir(file)
		if status != "M" || changed[dir] {
			changed[dir] = true
			continue
		}
		var versions [2]string
		for i, commit := range []string{since, g.commit} {
			if versions[i], err = g.git(ctx, "show", commit+":"+file); err != nil {
				return nil, err
			}
		}
		changed[dir] = !slices.Equal(tokens(versions[0]), tokens(versions[1]))
	}
	return changed, nil
}

// tokens returns the tokens and compiler directives of Go source. It omits the separators that only
// a line break before a closing bracket requires.
func tokens(source string) (all []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), []byte(source), nil, scanner.ScanComments)
	for {
		switch _, kind, text := s.Scan(); {
		case kind == token.EOF:
			return all
		case kind.IsLiteral(), strings.HasPrefix(text, "//go:"):
			all = append(all, text)
		case kind == token.RBRACE, kind == token.RPAREN:
			if n := len(all) - 1; n >= 0 && (all[n] == "," || all[n] == ";") {
				all = all[:n]
			}
			all = append(all, kind.String())
		case kind != token.COMMENT:
			all = append(all, kind.String())
		}
	}
}
