package servecmd

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Serve serveCmd `cmd:"" help:"Run a server from a zoo.cfg."`
	Dev   devCmd   `cmd:"" help:"Run an ensemble on this machine, ready in a second."`
	Certs certsCmd `cmd:"" help:"Make certificates for servers and clients, for who has nobody to issue them."`
}
