package datacmd

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Backup  backupCmd  `cmd:"" help:"Write the tree of a server, which may be running, into one file."`
	Archive archiveCmd `cmd:"" help:"Keep copying the log of a server, so that restore --to can go to any moment."`
	Restore restoreCmd `cmd:"" help:"Make a data directory of a backup, or bring a znode of it back to servers that run."`
	Import  importCmd  `cmd:"" help:"Make a data directory of that of a ZooKeeper."`
	Inspect inspectCmd `cmd:"" help:"Look into a data directory, a segment of a log, a snapshot or a backup."`
	Fsck    fsckCmd    `cmd:"" help:"Say whether a server can start from a data directory, what is damaged, and what mends it."`
}
