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

// keptElements is the largest capacity that Shrink leaves to an empty queue.
const keptElements = 4096

// Shrink returns queue, or nil if it is empty and a burst has made it large.
func Shrink[T any](queue []T) []T {
	if len(queue) == 0 && cap(queue) > keptElements {
		return nil
	}
	return queue
}
