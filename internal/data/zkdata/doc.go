// Package zkdata reads the data directories of Apache ZooKeeper 3.4 to 3.10: snapshots, transaction
// logs, and the tree that a server would serve if it started from them.
//
// Load does what ZooKeeper does at startup: it reads the newest intact snapshot and replays the
// logs after it. Walk the resulting Tree with Tree.Znodes.
//
//	files, err := zkdata.Find("/var/lib/zookeeper", "")
//	tree, report, err := zkdata.Load(ctx, files, zkdata.LoadOptions{})
//
// To read individual files, use ReadSnapshot for a snapshot and a LogReader for a log.
//
// ZooKeeper's snapshots are fuzzy: they are written while txns are applied, so a znode may be newer
// than the zxid in the file name. Replay therefore skips an operation that does not fit the tree,
// because the snapshot has seen a later one, and never lowers a parent's counters (Tree.Apply).
//
// Invariants:
//
//   - Files are opened read-only, and nothing is locked.
//   - Corrupt input is an error, never a panic, and allocates no more than its actual size warrants.
//   - Equal states give equal walks: children are ordered by their txns, whatever the file's order.
//
// The package knows nothing of Quoll's own tree or files. It may import only tree/slab,
// transport/jute and transport/wire from this module.
package zkdata
