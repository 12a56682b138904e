// Package workload generates the requests of simulated and real clients. Each client is a small
// state machine that follows a common ZooKeeper recipe or issues random operations.
//
// Invariants: a client is a deterministic function of its random numbers and the results it
// receives, so runs are reproducible; every operation is one that a correct client may send,
// although it may fail; a client stops after a bounded number of operations. Clients share no state
// and learn paths, balances and versions only from replies.
//
// The package only generates operations. It must not import the packages that execute them, or
// check.
package workload
