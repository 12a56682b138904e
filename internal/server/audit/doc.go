// Package audit writes the audit log in ZooKeeper's format: one line for each change that a client
// requests, with the client's identities, its address and the result.
//
// Invariants:
//   - Client input is escaped. No path or name can start a line, end a field or send control
//     sequences to a terminal.
//   - Only the log's own goroutine ever waits for the disk.
//
// The package knows nothing about the server or its protocol.
package audit
