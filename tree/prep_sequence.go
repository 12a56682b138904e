package tree

import (
	"math"
	"slices"
)

// lastSequenceTenth is where the last tenth of a parent's sequence numbers begins.
const lastSequenceTenth = math.MaxInt32 - math.MaxInt32/10

// SequenceWarnings returns the parents under which a sequential create has asked for a number in
// the last tenth since the last call. They are valid until the next call to Prepare.
func (p *Pending) SequenceWarnings() []string {
	parents := p.lowOnNumbers
	p.lowOnNumbers = parents[:0]
	return parents
}

func (p *Pending) checkSequence(parent []byte, number int32) {
	if number < lastSequenceTenth || len(p.lowOnNumbers) == maxWarnings {
		return
	}
	if !slices.Contains(p.lowOnNumbers, string(parent)) {
		p.lowOnNumbers = append(p.lowOnNumbers, string(parent))
	}
}
