package datacmd

// Examples implements cli.Command.
func (*backupCmd) Examples() string {
	return `# Back up a data directory; the server may be running.
quoll backup /var/lib/quoll /backup
# Write the backup to standard output.
quoll backup /etc/quoll/zoo.cfg -
# Back up over the network.
quoll backup --server zoo1:2181 --auth digest:super:PASSWORD /backup
# Fetch the backup from the local server.
quoll backup --config /etc/quoll/zoo.cfg /backup`
}

// Examples implements cli.Command.
func (*archiveCmd) Examples() string { return `quoll archive /var/lib/quoll /backup/archive` }

// Examples implements cli.Command.
func (*restoreCmd) Examples() string {
	return `# Create a data directory from a backup.
quoll restore /backup/snapshot.0000010000000072 /var/lib/restored
# Restore to a point in time.
quoll restore /backup/archive /var/lib/restored --to '2026-01-31 12:00'
# Restore one subtree into a running ensemble.
quoll restore --path /app --server zoo1:2181 /backup/snapshot.0000010000000072`
}

// Examples implements cli.Command.
func (*importCmd) Examples() string {
	return `quoll import --dry-run /etc/zookeeper/zoo.cfg
# Copy the data of a stopped ZooKeeper. To replace a live one, use quoll migrate.
quoll import /etc/zookeeper/zoo.cfg /etc/quoll/zoo.cfg`
}

// Examples implements cli.Command.
func (*exportCmd) Examples() string {
	return `quoll export --format zookeeper /var/lib/quoll /var/lib/zookeeper --zookeeper-version 3.9
# ZooKeeper 3.4 has neither containers nor TTL znodes.
quoll export --format zookeeper /backup/latest.gz /var/lib/zookeeper --zookeeper-version 3.4.14 --make-persistent`
}

// Examples implements cli.Command.
func (*inspectCmd) Examples() string {
	return `quoll inspect /var/lib/quoll
# List the transactions that touched a subtree.
quoll inspect /var/lib/quoll --path /app`
}

// Examples implements cli.Command.
func (*purgeCmd) Examples() string { return `quoll purge --keep 5 /etc/quoll/zoo.cfg` }

// Examples implements cli.Command.
func (*fsckCmd) Examples() string {
	return `quoll fsck /etc/quoll/zoo.cfg
# Apply the proposed repair. Stop the server first.
quoll fsck --repair /etc/quoll/zoo.cfg`
}

// Examples implements cli.Command.
func (*undoCmd) Examples() string {
	return `# List what was deleted or overwritten. This changes nothing.
quoll undo /etc/quoll/zoo.cfg --path /app
# Reverse one incident of that list.
quoll undo /etc/quoll/zoo.cfg --path /app --incident 0x10000000058-0x1000000005c --server zoo1:2181`
}
