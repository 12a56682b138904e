// Package shell runs whole servers, quoll.Server with all its goroutines, under random clients and
// faults generated from a seed. The simulator (jepsen/sim) shares the core with production but has
// its own connections, writers, disk and snapshots; here those are the real ones.
//
// # Phases of a run
//
// Draw generates a Plan from a seed, and Run executes it in a testing/synctest bubble, where ten
// virtual seconds take about a tenth of a real one. The network is transport/memnet and the disks
// come from log/vfs. The clients are the harness's (jepsen/driver) with the simulator's workloads;
// some read slowly, and some disconnect without waiting for responses.
//
// When the time is up, all faults end. Every server must then serve and have the same tree. Once
// all sessions have ended, each must have leaked nothing (rest.go), start from any of its snapshots
// (reserve.go), and apply a write promptly (late.go). Finally jepsen/check compares what the
// clients observed with the txns in the logs.
//
// # What a seed determines
//
// The plan and all random choices come from the seed. Goroutine scheduling does not, because Go
// offers no way to control it. A failed run may therefore pass when repeated: repeat it many times,
// and read the transcript of the failure.
//
// # What is not real
//
// An in-memory connection has no file descriptor, so the server writes to it on the path that it
// uses for slow clients. A paused process is one whose packets and fsyncs wait; its event loop
// keeps running until its next change of role.
package shell
