// Package draw generates random mutants: small changes of the production code, such as another
// operator, a missing statement, or the wrong variable of the right type. They complement the
// hand-written mutants, because people think up the bugs that they already have checks for.
//
// Sources holds the type-checked code and finds every possible change. Draw picks one by seed, and
// Weave compiles many into one program.
//
// Invariants: the same code and seed give the same mutant, and every mutant compiles.
package draw
