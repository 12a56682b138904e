package zabtest

import "slices"

// invariants lists what the Checker checks, by the names in docs/study/RULES.md. C-SYNC is a
// guarantee to clients, checked on the server that responds.
var invariants = []string{
	"I-EPOCH", "I-PROMISE", "I-LEAD1", "I-LEAD2", "I-UNIQ", "I-PROPEST", "I-CHAIN", "I-MATCH", "I-INTEGRITY",
	"I-PREFIX", "I-LPO", "I-GPO", "I-PI", "I-LC", "I-DUR", "I-ACKNL", "I-ACK", "I-COMMITQ", "I-APPLY", "I-TRUNC",
	"I-CEHIST", "I-PS", "I-SNAP", "I-RECOVER", "I-ZXIDREAL", "I-CONN", "I-INC", "T1", "T2", "T3", "T4", "T5", "T6", "T7",
	"I-BUDGET", "I-WATERMARK",
	"C-SYNC",
}

// Names returns the names of the invariants that a Checker checks.
func Names() []string { return slices.Clone(invariants) }
