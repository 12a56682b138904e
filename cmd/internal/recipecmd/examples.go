package recipecmd

// Examples implements cli.Command.
func (*lockCmd) Examples() string {
	return `# The command finds its fencing token in QUOLL_FENCING_TOKEN. If the lock is lost, exit with 125.
quoll lock /locks/migrate -- ./migrate.sh
# Exit with 124 if the job is running elsewhere.
quoll lock --wait 0 /locks/backup -- ./backup.sh
quoll lock --limit 2 /locks/restart -- systemctl restart app`
}

// Examples implements cli.Command.
func (*electCmd) Examples() string {
	return `quoll elect /scheduler --name host1:8080 -- ./scheduler
quoll elect /scheduler --observe`
}

// Examples implements cli.Command.
func (*registerCmd) Examples() string {
	return `quoll register /services/web host1 --data 10.0.0.1:8080 -- ./web`
}

// Examples implements cli.Command.
func (*holdersCmd) Examples() string { return `quoll holders /locks/migrate` }
