package znodecmd

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Ls         lsCmd         `cmd:"" help:"List the children of a znode."`
	Get        getCmd        `cmd:"" help:"Print the data of a znode."`
	Set        setCmd        `cmd:"" help:"Replace the data of a znode."`
	Create     createCmd     `cmd:"" help:"Create a znode and print its path."`
	Delete     deleteCmd     `cmd:"" help:"Delete a znode."`
	DeleteAll  deleteAllCmd  `cmd:"" name:"deleteall" aliases:"rmr" hidden:"" help:"Delete a znode and all below it: delete --recursive."`
	Stat       statCmd       `cmd:"" help:"Print what is known of a znode besides its data."`
	GetACL     getACLCmd     `cmd:"" name:"getAcl" aliases:"getacl,get-acl" help:"Print who may do what with a znode."`
	SetACL     setACLCmd     `cmd:"" name:"setAcl" aliases:"setacl,set-acl" help:"Say who may do what with a znode."`
	Ephemerals ephemeralsCmd `cmd:"" name:"getEphemerals" aliases:"ephemerals" help:"List the ephemeral znodes below one, and the sessions that own them."`
	Count      countCmd      `cmd:"" name:"getAllChildrenNumber" aliases:"count" help:"Print how many znodes there are below one."`
	Watch      watchCmd      `cmd:"" aliases:"addWatch,addwatch" help:"Print what happens to a znode, until interrupted."`
	Sync       syncCmd       `cmd:"" help:"Bring a server up to date with its leader."`
	WhoAmI     whoamiCmd     `cmd:"" name:"whoami" help:"Print the identities that a server sees."`
}
