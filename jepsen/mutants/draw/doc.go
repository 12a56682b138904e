// Package draw makes mutants that nobody chose: small random changes of the production code, such as another operator, a statement that
// is missing, or a wrong variable of the right type. People who think up bugs think of those that they have checks for. `make mutants` draws
// some each time (jepsen/mutants/run).
//
// Sources is the code with its types, and finds each place where a change is possible. Draw picks one by a seed. Weave puts many
// into one program.
//
// Invariants: the same code and the same seed give the same mutant; each mutant compiles.
package draw
