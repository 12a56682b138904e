package datacmd

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Backup  backupCmd  `cmd:"" help:"Back up a server's tree to a single file; the server may be running."`
	Archive archiveCmd `cmd:"" help:"Continuously archive a server's log for point-in-time recovery."`
	Restore restoreCmd `cmd:"" help:"Restore a data directory from a backup, or a subtree to a running ensemble."`
	Undo    undoCmd    `cmd:"" help:"List recent deletions and overwrites, or reverse them in a running ensemble."`
	Import  importCmd  `cmd:"" help:"Import a ZooKeeper data directory or snapshot."`
	Export  exportCmd  `cmd:"" help:"Write a tree as a data directory from which ZooKeeper starts."`
	Migrate migrateCmd `cmd:"" help:"Move one host of a live ensemble from ZooKeeper to Quoll, or back."`
	Inspect inspectCmd `cmd:"" help:"Show the contents of a data directory, archive, log segment, snapshot or backup."`
	Fsck    fsckCmd    `cmd:"" help:"Check whether a server can start from a data directory, and repair it."`
	Purge   purgeCmd   `cmd:"" help:"Remove old snapshots and log segments, if the server is configured not to."`
	Recover recoverCmd `cmd:"" help:"Start a new ensemble from the remaining data after a quorum is lost for good. Can lose writes."`
	Rejoin  rejoinCmd  `cmd:"" help:"Quarantine a server's data, so that it joins the history of the others. Can lose writes."`
}
