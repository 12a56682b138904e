// Package audit writes the audit log in ZooKeeper's format: one line for each change that a client
// requests, with the client's identities, its address and the result.
//
// Invariants:
//   - Client input is escaped. No path or name can start a line, end a field or send control
//     sequences to a terminal.
//   - Adding an event never waits for the output.
//   - Every event is written once and in order, or counted in the result of Close.
//
// The package knows nothing about the server or its protocol.
package audit
