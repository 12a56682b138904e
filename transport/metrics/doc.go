// Package metrics counts and times what a server does, and exports the results to Prometheus under
// Apache ZooKeeper's metric names.
//
// A [Set] holds all counters and histograms of one server. The server reports events to
// [WriteTimes], [Roles], [Batch] and [Client], which update the Set. A [Metric] is the common form
// printed by mntr, the admin server and the Prometheus endpoint. [SlowLog] logs slow requests.
//
// Invariants:
//
//   - Counting takes no lock and does not allocate, so the server can count every request.
//   - A scrape never delays the server.
//   - Client-supplied text appears only in label values, and their cardinality is bounded.
//
// The package must not import any other package of this module.
package metrics
