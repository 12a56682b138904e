// Package tree holds the replicated state: znodes with their stats and ACLs, and sessions with
// their ephemerals. It turns requests into transactions (Pending, on the leader), applies
// transactions (Tree, on every server), serves reads, and writes and restores exact snapshots.
//
// Invariants, with the protocol rules that require them:
//
//   - A Tree contains only committed transactions, and its content changes only in Apply (R12,
//     R16). It is a prefix of every future history, so it survives elections.
//   - Transactions carry results, not intentions (R18): new versions, final paths, the time, and
//     the paths that a closeSession deletes. Apply makes no decisions and cannot fail. A
//     transaction that contradicts the tree is a bug, and the server stops rather than diverge.
//   - Every write request becomes a transaction. A failed one becomes an error transaction, so that
//     a quorum orders its response too.
//   - Changes that are prepared but not yet applied live in a Pending, which is discarded when the
//     server stops leading.
//   - A snapshot is the state at exactly one zxid (R17). A View shares the tree's chunks, which are
//     copy-on-write.
//   - A NodeID is valid only in the Tree that returned it, until its next Apply or Compact.
//   - Equal histories have equal digests, and the digest covers all replicated state.
//
// Znodes are fixed-size, pointer-free structs, stored in chunks and addressed by NodeID. Names and
// data live in an arena with size classes. The garbage collector sees a few thousand chunk pointers
// and never scans a znode.
//
// A Tree has a single owner. Reads may run concurrently with each other, but not with Apply,
// Compact, Freeze or Release; View.Write may run concurrently with anything. Only the owner may use
// a Pending. The package uses no clocks, disks, sockets, locks, logging or randomness, and from this
// module it imports only zab, tree/slab, transport/jute and transport/wire.
package tree
