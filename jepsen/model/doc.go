// Package model contains small, slow reference implementations that the simulator and the history
// checkers compare Quoll against.
//
// Tree is ZooKeeper's data model as a sequential program over one map. Given the committed sequence
// of requests, it predicts every reply exactly: codes, names, stats, data, lists, and the result of
// each op in a multi. It is written from the protocol description, whose sections are cited as
// (protocol n.n), and follows Quoll where the description leaves a choice.
//
// Zab is the broadcast protocol as the paper defines it, in atomic steps. A server's behavior must
// be a refinement of it.
//
// Invariants: a model is deterministic, reads no clock, and never depends on map iteration order.
// To remain independent, it must not import or share code with tree, session or the root package.
// Obvious correctness takes priority over speed.
//
// Tree models a server with TTL znodes (extendedTypesEnabled), enforced quotas (enforceQuota), ACLs
// and the digest scheme. It does not model memory and size limits, which no test approaches;
// session ownership, so SessionMoved is taken from the commit; watches, which are not part of the
// tree; or the membership text in /zookeeper/config, which a server derives from its own
// configuration.
package model
