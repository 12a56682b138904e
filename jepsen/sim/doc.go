// Package sim runs a whole ensemble deterministically, in one goroutine and from one seed. It runs
// the production Replica and log on simulated disks, networks and clocks, with simulated clients.
// It injects faults continuously and checks the Zab and ZooKeeper guarantees in docs/study/RULES.md
// after each step. The same plan produces the same run, event by event, on any machine.
//
// # What is simulated
//
// Real: replica.Replica (election, Zab, sessions, tree, reply order), the log with its snapshots
// and recovery, and the encoding of client frames. Simulated: time, the network between servers
// (with transport's guarantees: FIFO, whole messages, no gap unless the link closes), the disk
// (log/vfs), clients, and the goroutines around a Replica. The event loop, log writer, snapshotter
// and connections are tasks whose order the seed decides: server.go mirrors the server's event
// loop, reclaim.go the loop's work between transactions, disk.go its log writer and snapshotter, and
// conn.go and memory.go its client connections. README.md lists what a server does that a run does not.
//
// # Phases of a run
//
// Draw generates a Plan from a seed: the number of servers and clients, the latencies, and a list
// of Acts, each a fault with a time. Run executes it. After the fault phase, a quorum of servers
// (the core) is healed while everything else stays broken, and the core must elect a leader, serve
// and converge within a time bound. Finally, jepsen/check verifies the clients' histories against
// the committed sequence, as executed by jepsen/model.
//
// # Invariants
//
//   - There is one goroutine, one source of randomness, no real clock, and no observable map
//     iteration order. TestSameSeedSameRun runs seeds twice to verify this.
//   - The checks never trust the code under test. They compute what is committed from the disks
//     (zab/zabtest.Checker) and the expected replies with jepsen/model.
package sim
