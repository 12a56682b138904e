package admin

import (
	"maps"
	"slices"
)

// This file lets tests enumerate everything that a caller can ask for.

// Patterns returns the patterns that Handler serves, sorted.
func Patterns() []string { return slices.Sorted(maps.Keys(new(Words).routes())) }

// AllWords returns the words, sorted.
func AllWords() []Word { return slices.Sorted(maps.Keys(wordRules)) }
