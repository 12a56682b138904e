// Package history records what the clients of a service observed, in one total order: every request
// with its invocation and return, every watch event, and every connection. Checkers treat histories
// from the simulator and from real processes alike.
//
// Invariants: moments are totally ordered by Seq; an operation without a return has an unknown
// outcome, permanently; nothing is modified once recorded.
//
// The package must not import tree or session: a history is evidence and does not interpret itself.
package history
