package opscmd

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Status     statusCmd     `cmd:"" help:"Show the mode, lag and load of each server."`
	Health     healthCmd     `cmd:"" help:"Check that a server is serving clients; exit 1 if not."`
	Doctor     doctorCmd     `cmd:"" help:"Diagnose an ensemble and suggest fixes; exit 1 if there are problems."`
	Top        topCmd        `cmd:"" help:"Show the busiest clients, subtrees, operations and watches."`
	Member     memberCmd     `cmd:"" help:"List, add, remove, promote or demote members, or transfer leadership."`
	FourLetter fourLetterCmd `cmd:"" name:"4lw" help:"Send a four-letter word, such as srvr, to a server."`
	ZKServer   zkServerCmd   `cmd:"" name:"zkserver" hidden:"" help:"Print what zkServer.sh needs to know about a server."`
}
