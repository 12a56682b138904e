package election

// Normalize clamps the countdowns that have expired, so that Elections which will behave alike are
// equal. It is meant for a state-space search.
func (e *Election) Normalize() {
	e.finalTicks, e.failedTicks = max(e.finalTicks, 0), max(e.failedTicks, 0)
	if !e.finalizing {
		e.finalTicks = 0
	}
}
