// Package mutants lists deliberate bugs that the checks must catch, each a small edit of the
// production code. A check that has never fired may be unable to; a surviving mutant shows a gap in
// the checks or in the simulator's faults.
//
// A mutant is data and never part of the program. The runner (jepsen/mutants/run, `make mutants`)
// passes the edited files to the compiler as an overlay, and runs the simulator until a seed fails.
//
// M1 to M40 are known bugs of Zab implementations; a letter marks a variant, as in M3a. Where
// Quoll's design rules out the original bug (there is no second goroutine that could ack, and no
// epoch file), the mutant breaks the corresponding mechanism, and Adapted explains how. Mutants
// from M101 on are specific to Quoll, and most are bugs that it has had.
//
// The tests of this package check that every edit still applies and compiles, so a change of the
// production code cannot disable a mutant silently. The package must never import what it mutates.
package mutants
