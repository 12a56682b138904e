// Package transport moves messages between the servers of an ensemble: Links carry Zab between a
// learner and its leader, a Mesh carries the notifications of leader election. It owns sockets,
// goroutines and deadlines, and makes no decision of the protocol.
//
// What it owns: the listeners of the peer and election ports, every connection between servers,
// the bytes on them (drawn in docs/FORMATS.md, "Peer frames"), and the queues in front of them.
//
// Invariants:
//
//   - A connection is one link. Its number is never used again, so late messages of an old connection can be
//     recognized (R6).
//   - On a link messages arrive in the order of Send, whole, at most once, without a gap: what is
//     lost is lost together with everything after it, and the link with it (N2 in docs/SIMULATOR.md). A
//     stream (snapshot or history) sits in that order like any message (R15).
//   - Each connection has one goroutine that reads and one that writes; a frame may also be written by the caller
//     of Send when nothing is queued (direct). Every queue is limited in bytes, and a full one closes the connection. While
//     a handler is busy, nothing is read from its connection. Send never blocks.
//   - No message is accepted before the hello: magic, version, cluster and both ids must agree, and with a server
//     of the first release the lists of servers, too. The sender of a message is the server of the hello, never a
//     field of the message.
//   - Nothing from outside panics, and memory grows with the bytes that came, not with lengths.
//   - No wait is for ever: dials, handshakes and writes have deadlines, election connections have
//     heartbeats, links have Zab's own pings, and TCP keep-alive finds the rest (ZOOKEEPER-2930,
//     ZOOKEEPER-4074, ZOOKEEPER-3240).
//   - Shutdown joins every goroutine that the package started.
//
// It must never import tree, session, log or the root. It uses them through the interfaces Storage,
// LinkHandler and MeshHandler.
package transport
