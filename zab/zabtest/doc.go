// Package zabtest runs an ensemble of zab.Peers in one goroutine, with a simulated log, a simulated
// network and an oracle in place of the election. A script or a randomized test therefore controls
// every event: which message arrives, which sync completes, which server crashes and which one
// leads. The package also checks Zab's invariants, both here and for jepsen/sim.
//
// It has four parts. Env is the simulated world: servers with their logs, and links with their
// messages. Checker observes everything that the servers write, send and apply, derives from the
// disks what was proposed, promised and committed, and names the invariant that a step violates. It
// is independent of Env, and jepsen/sim uses it with the real log. Script interprets package zab's
// testdata/*.trace files, which hold scenarios and their transcripts. Space is the graph of all
// runs that continue a script, which `quoll explore` searches.
//
// The Checker must detect every violation (TestCheckerFinds) and accept every correct run
// (TestCheckerAllows). Its cost per step does not grow with the length of the histories.
//
// The package must not use a clock, a disk, a network or goroutines. Time advances only on command.
package zabtest
