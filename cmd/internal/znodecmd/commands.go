package znodecmd

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Ls         lsCmd         `cmd:"" help:"List the children of a znode."`
	Get        getCmd        `cmd:"" help:"Print the data of a znode."`
	Set        setCmd        `cmd:"" help:"Replace the data of a znode."`
	Create     createCmd     `cmd:"" help:"Create a znode and print its path."`
	Delete     deleteCmd     `cmd:"" help:"Delete a znode."`
	DeleteAll  deleteAllCmd  `cmd:"" name:"deleteall" aliases:"rmr" hidden:"" help:"Delete a znode and its descendants. Same as delete --recursive."`
	Stat       statCmd       `cmd:"" help:"Print the metadata of a znode."`
	GetACL     getACLCmd     `cmd:"" name:"getAcl" aliases:"getacl,get-acl" help:"Print the ACL of a znode."`
	SetACL     setACLCmd     `cmd:"" name:"setAcl" aliases:"setacl,set-acl" help:"Replace the ACL of a znode."`
	Ephemerals ephemeralsCmd `cmd:"" name:"getEphemerals" aliases:"ephemerals" help:"List the ephemeral znodes in a subtree, with their sessions."`
	Count      countCmd      `cmd:"" name:"getAllChildrenNumber" aliases:"count" help:"Count the descendants of a znode."`
	Watch      watchCmd      `cmd:"" aliases:"addWatch,addwatch" help:"Print changes to a znode until interrupted."`
	Sync       syncCmd       `cmd:"" help:"Wait until a server has caught up with the leader."`
	WhoAmI     whoamiCmd     `cmd:"" name:"whoami" help:"Print the identities that the client is authenticated as."`
}
