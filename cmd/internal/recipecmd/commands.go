// Package recipecmd implements the commands that run another command under a recipe: lock, elect,
// register, and watch with a command. Package supervise manages the processes.
package recipecmd

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Lock     lockCmd     `cmd:"" help:"Run a command while holding a lock."`
	Elect    electCmd    `cmd:"" help:"Run a command while leading an election, or print the leader."`
	Register registerCmd `cmd:"" help:"Run a command as a member of a group."`
	Holders  holdersCmd  `cmd:"" help:"List who holds a lock or leads an election, and who waits."`
}
