// Package switches names the protocol rules that the lab can turn off. The server never imports
// it: only the build overlay of lab/site makes the protocol code consult Off.
package switches

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Names lists the rules.
var Names = []string{
	"fsync", "quorum", "recency", "epoch", "history", "newleader", "truncation", "confirmation", "catch-up",
	"watermarks",
}

// Off holds the rules that are turned off. The lab plays one run at a time.
var Off = map[string]bool{}

// overlaid is set by the build overlay.
var overlaid bool

// ErrNotBuilt is the error of Disable in a program without the overlay.
var ErrNotBuilt = errors.New("only the lab can turn a rule off, and quoll sim in a single run without --trace")

// Disable turns a rule off until Reset.
func Disable(name string) error {
	switch {
	case !slices.Contains(Names, name):
		return fmt.Errorf("unknown rule; the rules are %s", strings.Join(Names, ", "))
	case !overlaid:
		return ErrNotBuilt
	}
	Off[name] = true
	return nil
}

// Reset turns all rules on.
func Reset() {
	if overlaid {
		clear(Off)
	}
}
