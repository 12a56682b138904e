package opscmd

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Status     statusCmd     `cmd:"" help:"Show servers side by side: who leads, who is behind, how busy they are."`
	Health     healthCmd     `cmd:"" help:"Ask whether a server serves clients: exit code 0 and its mode, or 1."`
	Doctor     doctorCmd     `cmd:"" help:"Say what is wrong with servers, and what to do about it: exit code 0 if nothing is."`
	Top        topCmd        `cmd:"" help:"Show live who uses servers how much: clients, subtrees, operations, watches."`
	Member     memberCmd     `cmd:"" help:"Show who is in an ensemble, and add, remove, promote or demote servers while it runs."`
	FourLetter fourLetterCmd `cmd:"" name:"4lw" help:"Ask a server a four-letter word, such as srvr."`
}
