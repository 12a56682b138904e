// Package shrink minimizes the plan of a failing run while keeping it failing. The simulator and
// the whole-server tests use it. It has no clock and treats plans as opaque.
package shrink

// Search looks for a smaller plan of type P. Changing one part of a plan shifts all later random
// choices, so the result is not necessarily minimal.
type Search[P any] struct {
	Best  P               // the smallest plan so far
	Clone func(P) P       // returns a deep copy
	Fails func(P) bool    // runs a plan
	Over  func() bool     // reports that the time is up
	Found func(smaller P) // is called with each smaller plan
}

// Try applies a change and keeps it if the run still fails. A change without effect is not run.
func (s *Search[P]) Try(change func(p *P) (changed bool)) bool {
	if s.Over() {
		return false
	}
	p := s.Clone(s.Best)
	if !change(&p) || !s.Fails(s.Clone(p)) {
		return false
	}
	s.Best = p
	s.Found(s.Clone(p))
	return true
}

// Fewer minimizes a list in the plan by delta debugging (Zeller's ddmin, by complements): it
// removes ever smaller ranges until every remaining element is needed.
func (s *Search[P]) Fewer(length func(p *P) int, remove func(p *P, from, to int)) (smaller bool) {
	pieces := 1
	for length(&s.Best) > 0 && !s.Over() {
		size := (length(&s.Best) + pieces - 1) / pieces
		spared := false
		for from := 0; from < length(&s.Best); {
			spare := s.Try(func(p *P) bool {
				remove(p, from, min(from+size, length(p)))
				return true
			})
			if spare {
				spared, smaller = true, true
			} else {
				from += size
			}
		}
		switch {
		case size > 1:
			pieces = min(2*pieces, length(&s.Best))
		case !spared:
			return smaller
		}
	}
	return smaller
}

// Number is a parameter of a plan that can be lowered as far as Least.
type Number[P any] struct {
	Least int64
	At    func(p *P) int64
	Set   func(p *P, n int64)
}

// Step sets the smallest reduction that is worth a run: 1/Step of the number.
const Step = 16

// Lower reduces a number as far as it can, trying the whole distance first, then half of it, and so
// on.
func (s *Search[P]) Lower(n *Number[P]) (smaller bool) {
	less := n.At(&s.Best) - n.Least
	for less > 0 && less >= n.At(&s.Best)/Step && !s.Over() {
		spared := s.Try(func(p *P) bool {
			n.Set(p, n.At(p)-less)
			return true
		})
		if spared {
			smaller, less = true, min(less, n.At(&s.Best)-n.Least)
		} else {
			less /= 2
		}
	}
	return smaller
}

// Zero sets v to its zero value and reports whether that changed it.
func Zero[T comparable](v *T) bool {
	var none T
	changed := *v != none
	*v = none
	return changed
}
