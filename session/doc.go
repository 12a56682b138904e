// Package session holds the client state that a server does not replicate: its connections'
// watches, the order of each connection's responses and, on the leader, the deadlines and owners of
// sessions. The sessions themselves are part of the tree, because transactions create and close
// them (R12). Nothing in this package may affect a tree's digest.
//
//   - Watches: which connections to notify of which changes.
//   - Pipeline: a connection's pending requests, in order (R29).
//   - Expiry: when an idle client's session expires (R25). Leader only.
//   - Lease: how long a server may serve its clients after losing its leader.
//   - Owners: which server may write for a session (R27). Leader only; discarded with the role
//     (R6).
//
// Invariants: the same sequence of calls always produces exactly the same effects and outputs, so
// no map is iterated where the order could be observed. A one-shot watch fires at most once. A
// session never expires before its timeout. A connection's responses are sent in request order.
//
// The package is part of the deterministic core: it uses no goroutines, locks, clocks, randomness,
// files, sockets, logging or third-party imports. The caller passes time as a tick count. Nothing
// here is safe for concurrent use.
package session
