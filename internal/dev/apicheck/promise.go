package main

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// entry selects features of one package. The comment in promise.txt explains the forms.
type entry struct {
	pkg    string
	name   string // empty for the whole package
	member string // empty for the declaration alone, or "*" for it and all fields and methods
}

// promise selects the features that must stay compatible.
type promise []entry

func parsePromise(text string) (p promise) {
	for pkg, names := range records(text) {
		if len(names) == 0 {
			p = append(p, entry{pkg: pkg})
		}
		for _, selector := range names {
			name, member, _ := strings.Cut(selector, ".")
			p = append(p, entry{pkg, name, member})
		}
	}
	return p
}

// records yields the first word and the other words of each line that is not empty or a comment.
func records(text string) iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		for line := range strings.Lines(text) {
			line, _, _ = strings.Cut(line, "#")
			if words := strings.Fields(line); len(words) > 0 && !yield(words[0], words[1:]) {
				return
			}
		}
	}
}

// packages returns the import paths that p names, sorted.
func (p promise) packages() (paths []string) {
	for _, e := range p {
		paths = append(paths, e.pkg)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// filter returns the promised part of a. The error lists the entries that match nothing.
func (p promise) filter(a api) (api, error) {
	var unmatched []error
	for _, e := range p {
		if !slices.ContainsFunc(a.features, e.matches) {
			unmatched = append(unmatched, fmt.Errorf("promise.txt: %s matches no exported name", e))
		}
	}
	promised := api{aliases: a.aliases}
	for _, f := range a.features {
		if slices.ContainsFunc(p, func(e entry) bool { return e.matches(f) }) {
			promised.features = append(promised.features, f)
		}
	}
	return promised, errors.Join(unmatched...)
}

func (e entry) matches(f feature) bool {
	if e.pkg != f.pkg {
		return false
	}
	if e.name == "" && e.member == "" {
		return true
	}
	return e.name == f.name && (e.member == "*" || e.member == f.member)
}

func (e entry) String() string {
	return strings.TrimRight(e.pkg+" "+e.name+"."+e.member, " .")
}
