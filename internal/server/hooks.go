package server

import (
	"quoll/config"
	"quoll/internal/server/clients"
	"quoll/internal/server/ops"
	"quoll/internal/server/storage"
	"quoll/transport/admin"
	"quoll/transport/metrics"
	"quoll/zab"
)

// This file exposes internals to the tests in internal/dev/integration.

// Reach replaces the servers that this one dials.
func (s *Server) Reach(servers []config.ServerSpec) { s.setServers(servers) }

// OpenSnapshotFrom performs the last step of the snapshot command.
func (s *Server) OpenSnapshotFrom(z zab.Zxid) (*admin.Snapshot, error) {
	return ops.OpenSnapshotFrom(s.log, z)
}

// Metrics returns all metrics under their Prometheus names.
func (s *Server) Metrics() []metrics.Metric { return s.ops.Export() }

// MetricsAddr returns the address of the metrics port, or "" if it is not open.
func (s *Server) MetricsAddr() string { return s.ops.MetricsAddr() }

// AdminAddr returns the address of the admin server, or "" if it is not open.
func (s *Server) AdminAddr() string { return s.ops.AdminAddr() }

// RequestBytes returns the bytes charged against the RequestBytes limit.
func (s *Server) RequestBytes() int { return s.clients.WriteBudget().Used() }

// TakesWrites reports whether a client's write would be read now.
func (s *Server) TakesWrites() bool { return s.clients.WriteBudget().HasCapacity() }

// UnsyncedBytes returns the bytes charged against the UnsyncedBytes limit.
func (s *Server) UnsyncedBytes() int { return s.store.Unsynced() }

// ClientBytes returns the bytes charged against the ClientBytes limit.
func (s *Server) ClientBytes() int { return int(s.clients.Stats().Memory) }

// The limits.
const (
	RequestBytes  = clients.RequestBytes
	UnsyncedBytes = storage.MaxUnsynced
	ClientBytes   = clients.MemoryBytes
)
