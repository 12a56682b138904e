// Package quoll embeds a coordination server that any ZooKeeper client can use unchanged. Start runs
// a server, AwaitServing waits until it accepts clients, and ReadConfig parses a zoo.cfg. Package
// config documents the settings.
//
// The protocol itself is a deterministic state machine, replica.Replica, built from the packages
// election, zab, session and tree. docs/ARCHITECTURE.md follows a write, a read, a watch and a crash
// through it.
package quoll
