package nemesis

import "time"

// outcome classifies one attempt at a round. Of two outcomes, the greater counts.
type outcome int

const (
	unplayed outcome = iota // the run ended first
	absent                  // the step did not come
	missed                  // the crash came late, or the round could not have shown a loss
	stuck                   // the victim restarted, but its majority committed no writes
	hit
)

// result is what an attempt at a round returns.
type result struct {
	outcome     outcome
	unconfirmed string    // see Fault
	handedOver  time.Time // see Fault
	err         error     // the harness could not play the round
}

// notReached is the result of a round whose step, or whose end, did not come.
func notReached(why string) result { return result{outcome: absent, unconfirmed: why} }

// failed is the result of a round that the harness could not play.
func failed(err error) result { return result{outcome: missed, err: err} }

// tooFewWrites is the result of a round that had nothing to lose.
var tooFewWrites = result{outcome: missed, unconfirmed: "a bare majority committed too few writes"}

// why explains a result other than a hit.
func (r result) why() string {
	if r.err != nil {
		return r.err.Error()
	}
	return r.unconfirmed
}

// interrupted returns what remains of a result if the run has ended during the attempt.
func (r result) interrupted() result {
	if r.handedOver.IsZero() {
		return result{outcome: unplayed, unconfirmed: "the run ended first"} // which explains any error
	}
	if r.outcome != hit {
		r.outcome = unplayed // its majority did not get the full time
	}
	return r
}

const (
	maxAbsences = 2 // a step that a server rarely takes is not worth more
	maxAttempts = 4 // at a step that is known to come
)

// again records the outcome of an attempt, and reports whether the round needs another.
func (r *round) again(o outcome) bool {
	switch o {
	case hit:
		return false
	case absent:
		r.absences++
	case missed, stuck:
		r.misses++
	case unplayed:
	}
	if r.misses > 0 {
		return r.misses+r.absences < maxAttempts
	}
	return r.absences < maxAbsences
}
