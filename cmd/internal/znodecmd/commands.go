package znodecmd

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Shell      shellCmd               `cmd:"" help:"Run znode commands interactively, in one session."`
	ZKCli      zkcliCmd               `cmd:"" name:"zkcli" aliases:"zkCli" help:"Run commands with the syntax and output of zkCli.sh."`
	Ls         oneShot[lsCmd]         `cmd:"" help:"List the children of a znode."`
	Tree       oneShot[treeCmd]       `cmd:"" help:"Draw a subtree."`
	Du         oneShot[duCmd]         `cmd:"" help:"Sum up the znodes and data in a subtree."`
	Get        oneShot[getCmd]        `cmd:"" help:"Print the data of a znode."`
	Set        oneShot[setCmd]        `cmd:"" help:"Replace the data of a znode."`
	Create     oneShot[createCmd]     `cmd:"" help:"Create a znode and print its path."`
	Delete     oneShot[deleteCmd]     `cmd:"" help:"Delete a znode."`
	DeleteAll  oneShot[deleteAllCmd]  `cmd:"" name:"deleteall" aliases:"rmr" hidden:"" help:"Delete a znode and its descendants. Same as delete --recursive."`
	Txn        txnCmd                 `cmd:"" help:"Apply the create, set, delete and check lines on standard input atomically."`
	Stat       oneShot[statCmd]       `cmd:"" help:"Print the metadata of a znode."`
	GetACL     oneShot[getACLCmd]     `cmd:"" name:"getAcl" aliases:"getacl,get-acl" help:"Print the ACL of a znode."`
	SetACL     oneShot[setACLCmd]     `cmd:"" name:"setAcl" aliases:"setacl,set-acl" help:"Replace the ACL of a znode."`
	Ephemerals oneShot[ephemeralsCmd] `cmd:"" name:"getEphemerals" aliases:"ephemerals" help:"List the ephemeral znodes in a subtree, with their sessions."`
	Count      oneShot[countCmd]      `cmd:"" name:"getAllChildrenNumber" aliases:"count" help:"Count the descendants of a znode."`
	Watch      watchCmd               `cmd:"" aliases:"addWatch,addwatch" help:"Print changes to a znode, or run a command for each, until interrupted."`
	Dump       oneShot[dumpCmd]       `cmd:"" help:"Export a subtree as JSON Lines."`
	Load       oneShot[loadCmd]       `cmd:"" help:"Create the znodes of a dump."`
	SetQuota   oneShot[setQuotaCmd]   `cmd:"" name:"setquota" help:"Limit the znodes or bytes in a subtree."`
	ListQuota  oneShot[listQuotaCmd]  `cmd:"" name:"listquota" help:"Print the quota of a subtree and its usage."`
	DelQuota   oneShot[delQuotaCmd]   `cmd:"" name:"delquota" help:"Remove a quota, or some of its limits."`
	Config     oneShot[configCmd]     `cmd:"" help:"Print the ensemble's dynamic configuration."`
	Reconfig   oneShot[reconfigCmd]   `cmd:"" help:"Send one reconfig request. quoll member is safer: it lets new servers sync first."`
	Sync       oneShot[syncCmd]       `cmd:"" help:"Wait until a server has caught up with the leader."`
	WhoAmI     oneShot[whoamiCmd]     `cmd:"" name:"whoami" help:"Print the identities that the client is authenticated as."`
}

// sessionVerbs need a session that outlives them, so only the shells have them.
type sessionVerbs struct {
	Watch         followCmd        `cmd:"" help:"Print changes to a znode from now on."`
	AddWatch      addWatchCmd      `cmd:"" name:"addWatch" aliases:"addwatch" help:"Like watch, but recursive by default."`
	RemoveWatches removeWatchesCmd `cmd:"" name:"removewatches" help:"Remove this session's watches on a znode."`
	PrintWatches  printWatchesCmd  `cmd:"" name:"printwatches" help:"Turn the printing of events on or off."`
	AddAuth       addAuthCmd       `cmd:"" name:"addauth" help:"Add credentials to the session."`
	Connect       connectCmd       `cmd:"" help:"Close the session and open a new one."`
	Close         closeCmd         `cmd:"" help:"Close the session."`
	History       historyCmd       `cmd:"" help:"List the latest commands."`
	Redo          redoCmd          `cmd:"" help:"Repeat a command from the history."`
	Version       versionCmd       `cmd:"" help:"Print the version."`
	Help          helpCmd          `cmd:"" help:"List the commands, or describe one."`
	Quit          quitCmd          `cmd:"" aliases:"exit" help:"Close the session and exit."`
}
