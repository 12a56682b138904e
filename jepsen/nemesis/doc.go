// Package nemesis injects faults into a running ensemble of real processes. It chooses faults from
// a seed, injects them one or two at a time, and heals each of them.
//
// # Fault budget
//
// A fault that destroys a server's data (a wiped or rolled-back directory, flipped or missing bytes)
// is injected only while all servers are serving, and never together with another fault. The next
// fault waits until all servers serve again, because no protocol survives more (N18, N23). Before
// such a fault, any removed servers rejoin the ensemble, and a rolled-back one catches up. All other
// faults may occur at any time, also in pairs.
//
// # Crash points
//
// The kinds of [CrashPoints], and those that the group all-crash-points adds, follow a plan
// instead. First rounds count the steps of each recovery and of ordinary load, and later ones crash
// one server after each step. Rounds overlap no other fault.
//
// Invariants: every fault is healed by the time Run returns, and Faults records every attempt and
// its time, including those that failed or were not seen to take effect. A report must neither
// blame a server for an injected fault nor credit it with surviving one that never happened.
package nemesis
