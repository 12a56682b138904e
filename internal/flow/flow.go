// Package flow has the primitives that a server uses for backpressure.
//
// Invariants:
//   - A Budget closes at its limit and reopens below half of it.
//   - A producer that waited for a Budget passes once it has reopened, even if others have filled
//     it again, so no producer starves.
//   - Nobody passes a closed Gate, and a Gate that was shut never reopens.
//   - Passing an open Budget or Gate costs one atomic load.
//   - Add, Set and Signal never block.
package flow

// Signal wakes the receiver of c. Signals that exceed the capacity of c are merged.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
