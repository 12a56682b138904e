// Package datadir reads, checks, backs up and archives the data directories of servers. It
// implements quoll inspect, fsck, backup and archive, and reads the source of quoll restore.
//
// A directory is opened with log.Open, as the server opens it, but on a disk that keeps all changes
// in memory (log.Freeze). The rules for what a log holds and when it is refused therefore exist
// only in package log. Reading changes nothing, takes no lock, and is safe while the server runs.
//
// Invariants:
//
//   - Only Repair writes to a data directory. After a crash at any step, a server either refuses the
//     directory or starts with the old or the intended data, and the same call completes the work.
//   - No data are deleted. Replaced files are moved to quarantine/, as the server does.
//   - A backup is an ordinary snapshot file.
//   - Find returns exactly the moment that was asked for, or fails. A moment that an archive once
//     held stays reachable, whatever is archived later.
//
// The package must never import the server.
package datadir
