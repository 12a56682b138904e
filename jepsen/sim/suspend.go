package sim

import (
	"quoll/zab"
	"quoll/zab/zabtest"
)

// suspendableChecker stops feeding the invariant checker, which describes one history, when a
// disaster (disaster.go) begins a second one.
type suspendableChecker struct {
	*zabtest.Checker
	suspended bool
}

func (c *suspendableChecker) Recovered(s *zabtest.Subject, st *zab.State) {
	if !c.suspended {
		c.Checker.Recovered(s, st)
	}
}

func (c *suspendableChecker) Heard(s *zabtest.Subject, link zab.LinkID, m *zab.Message) {
	if !c.suspended {
		c.Checker.Heard(s, link, m)
	}
}

func (c *suspendableChecker) Turn(s *zabtest.Subject, out *zab.Actions) {
	if !c.suspended {
		c.Checker.Turn(s, out)
	}
}

func (c *suspendableChecker) Step(s *zabtest.Subject) {
	if !c.suspended {
		c.Checker.Step(s)
	}
}

func (c *suspendableChecker) Appended(s *zabtest.Subject, records []zab.Record) {
	if !c.suspended {
		c.Checker.Appended(s, records)
	}
}

func (c *suspendableChecker) Synced(s *zabtest.Subject, n int) {
	if !c.suspended {
		c.Checker.Synced(s, n)
	}
}

func (c *suspendableChecker) Leaves(s *zabtest.Subject, env zab.Envelope) {
	if !c.suspended {
		c.Checker.Leaves(s, env)
	}
}

func (c *suspendableChecker) Installed(s *zabtest.Subject, z zab.Zxid) {
	if !c.suspended {
		c.Checker.Installed(s, z)
	}
}

func (c *suspendableChecker) Delivered(s *zabtest.Subject, txn zab.Txn) {
	if !c.suspended {
		c.Checker.Delivered(s, txn)
	}
}
