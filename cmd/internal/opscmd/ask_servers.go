package opscmd

import (
	"sync"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/transport/client"
)

// severalServers are the flags of a command that sends four-letter words to several servers.
type severalServers struct {
	Timeout time.Duration `default:"5s" help:"Timeout for each server."`
	Servers string        `arg:"" optional:"" default:"127.0.0.1:2181" placeholder:"HOST:PORT,..." help:"Servers to query, as HOST:PORT,..."`
	At      string        `name:"server" placeholder:"HOST:PORT,..." help:"Same as the argument."`
	cli.TLSFlags
}

func (s *severalServers) servers() ([]string, error) {
	text := s.Servers
	if s.At != "" {
		text = s.At
	}
	servers, _, err := client.ParseServers(text)
	return servers, err
}

// Validate is called by the command line's parser.
func (s *severalServers) Validate() error {
	_, err := s.servers()
	return err
}

// ask returns one server's reply to a word.
func (s *severalServers) ask(c *cli.Console, server, word string) (string, error) {
	question := fourLetterCmd{Timeout: s.Timeout, Word: word, Server: server, TLSFlags: s.TLSFlags}
	return question.ask(c)
}

// askAll queries the servers concurrently and returns the results in their order.
func askAll[T any](c *cli.Console, servers []string, ask func(server string) T) ([]T, error) {
	all := make([]T, len(servers))
	var asked sync.WaitGroup
	for i, server := range servers {
		asked.Go(func() { all[i] = ask(server) })
	}
	asked.Wait()
	return all, c.Ctx.Err()
}
