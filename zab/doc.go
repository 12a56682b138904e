// Package zab implements Zab, ZooKeeper's atomic broadcast protocol. It makes a quorum of servers
// accept the same transactions in the same order, despite crashes, power failures, broken links and
// incorrect election results.
//
// # Overview
//
// Peer is one server's side of Zab. The protocol has three phases. In discovery, a new leader
// collects promises for an unused epoch. In synchronization, every learner receives exactly the
// leader's initial history. In broadcast, the leader proposes transactions, followers acknowledge
// them, and the leader commits them.
//
// Peer is a deterministic state machine. Every input is a method call and every effect is a field
// of Actions, whose type defines how effects are ordered relative to the disk:
//
//	Send       messages that may be sent immediately
//	Persist    log records, in write order
//	AfterSync  messages that may be sent once all records emitted so far are durable
//	Deliver    committed transactions, ready to apply; with Config.ApplyOnCommit, not always durable here
//
// The caller therefore cannot get "write, sync, then acknowledge" (R1) wrong, and the order within
// Persist is the only ordering between the history and the epochs (R2). History records which zxids
// a log holds and is shared with package log. Ensemble defines quorums and is shared with package
// election.
//
// # Invariants
//
//   - The history is a chain: each transaction directly follows its predecessor (Zxid.Precedes),
//     and two histories that share a zxid are identical up to that zxid.
//   - Nothing is acknowledged before it is durable. This covers promises (R3), the initial history
//     and then the current epoch (R2), and accepted transactions (R4). The leader's own ack follows
//     the same rule.
//   - delivered <= committed <= logged (R16). Only committed transactions reach the tree, so a role
//     change never requires a rollback. Without Config.ApplyOnCommit, also delivered <= durable.
//   - Leaving a role discards all of its state (R6): links, queues, barriers and any partly
//     installed snapshot. Only the contents of the disk and the commit position survive.
//   - An unexpected message closes its link (R32).
//
// Safety depends neither on which server wins the election (R24) nor on timing (R31); ticks only
// drive timeouts. The comments cite rules (R1 to R34), lemmas and known bugs by their names in
// docs/study/RULES.md, and testdata/*.trace shows each of them in action.
//
// # Turns
//
// In one turn, the caller passes the same Actions value to any number of inputs, calls Flush, and
// then performs the Actions. The messages of a turn are batched: one proposal message shared by all
// voters, one cumulative ack and one commit. Call Durable before sending the messages that waited
// for that sync. The reverse order is safe but costs one more message delay.
//
// # Dependencies
//
// The protocol is the bottom layer. It must not use clocks, randomness, the disk, the network,
// locks or goroutines, and the only package of this module that it imports is zab/lineage.
package zab
