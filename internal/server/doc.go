// Package server wires a replica.Replica to goroutines, clocks, files and sockets. The root package
// exposes it as quoll.Server.
//
// Invariants:
//   - One goroutine, the event loop, owns the Replica, and one goroutine writes the log.
//   - The effects in replica.Actions are performed in the order that replica.Turn prescribes.
//   - Every queue is bounded; a full queue applies backpressure to the socket that feeds it.
//   - A failed fsync stops the server.
//   - Shutdown waits for every goroutine.
package server

import "quoll/config"

// Config is the configuration of a server.
type Config = config.Config

// ServerSpec is one server.N line of a configuration.
type ServerSpec = config.ServerSpec
