package election

import "quoll/zab"

// This file keeps the names of the first release for compatibility.

// Settle is the former name of Confirm.
//
// Deprecated: use Confirm.
func (e *Election) Settle(state State, epoch zab.Epoch, out *Out) { e.Confirm(state, epoch, out) }
