// Package election implements fast leader election as a pure state machine.
//
// An Election holds a server's vote, its round, the latest notification from every other server,
// and a decision that stands until Start is called again. Its inputs are notifications, connection
// events and ticks; its outputs are notifications and a decision. Nothing is stored on disk. The
// package provides only liveness: Zab is safe under any decision (R24), because discovery compares
// histories and collects promises on its own. A wrong decision only costs time.
//
// A server that is looking for a leader first votes for itself, then adopts any better vote (see
// Better) until a quorum holds the same vote in the same round. Rounds separate elections, and a
// vote counts only in its own round. A server that hears of a later round enters it and votes
// again; a server in an earlier round is sent the newer one. A server that starts looking while the
// others already have a leader joins them.
//
// # Invariants
//
//   - A vote replaces the sender's previous one. Votes are stored per server, not counted per
//     message, so a duplicate, late or resent notification changes no count.
//   - No state outlives its connection. A server's notification is forgotten when its connection
//     breaks and when a new election starts.
//   - A server decides to follow another only after hearing from that server directly, in this
//     election and on a live connection: either its vote for itself in this round or its claim to
//     lead. Reports from followers are not enough, because they keep naming a dead leader until
//     they time out (ZOOKEEPER-131, 569, 3769).
//   - Only servers that are electable and have a vote are counted. Observers and silent servers
//     (whose disk was found empty) send Vote{}, and join a leader once the others have one. A voter
//     with weight zero is no candidate, and its vote adds nothing.
//   - A candidate's round never goes backwards while it looks, unless its process restarts. A server
//     that only supports others, or joins a leader, adopts their round.
//
// # Differences from ZooKeeper
//
// Waits are counted in ticks, are short, and are usually skipped: a quorum decides immediately if
// every connected voter agrees. A server replies to a worse vote in its own round right away, where
// ZooKeeper waits for the next resend. A decision is broadcast, so servers that are still looking
// need not ask. A server learns when its decision can no longer succeed (Out.Deserted), where
// ZooKeeper waits for initLimit (ZOOKEEPER-3109). A candidate that cannot win or lead is passed over
// for a while (PassOver).
//
// Each rule has a script and its transcript in testdata/*.trace. Start with first_boot,
// leader_death and rejoin.
//
// From this module the package imports only zab and zab/lineage. It uses no clock, randomness,
// goroutines or locks.
package election
