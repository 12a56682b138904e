// Package driver runs a workload against real servers over TCP and records the clients'
// observations as a history.History for package check.
//
// Each client behaves like an application: it has a session and one connection at a time, pipelines
// requests, sends pings, and restores its watches when it reconnects. It does not trust the
// servers. A reply that cannot be decoded, or does not match the oldest outstanding request, is
// recorded as a Fault and closes the connection.
//
// Invariants: an operation without a reply is recorded as unknown, never as failed; the moments of
// a history follow the order of events in this process; no request is sent twice. The exception
// is a request that a server has declared not executed; see Options.Goodbye.
//
// The load is open-loop: given a rate, requests are scheduled independently of replies. A request
// delayed by a full pipeline or a lost connection is sent as soon as possible, and its latency is
// measured from its scheduled time. Requests that are never sent are counted.
//
// The driver knows servers only by address, so it can test any server that speaks the ZooKeeper
// protocol.
package driver
