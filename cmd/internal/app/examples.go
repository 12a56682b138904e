package app

// Examples implements cli.Command.
func (manualCmd) Examples() string { return `quoll manual` }

// Examples implements cli.Command.
func (completeCmd) Examples() string { return `quoll complete -- ls --ou` }

// Examples implements cli.Command.
func (helpCmd) Examples() string { return `quoll help create` }
