package opscmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/doctor"
	"quoll/transport/fourletter"
)

// doctorCmd asks servers what status asks, and more if they allow it, and says what is wrong with them.
type doctorCmd struct{ severalServers }

// secondLook is the time after which the doctor asks again. What has gone by then was no illness.
const secondLook = time.Second

// Run performs the command. Its exit code is 1 if something is wrong.
func (d *doctorCmd) Run(c *cli.Console) error {
	servers, err := d.servers()
	if err != nil {
		return err
	}
	before, err := d.look(c, servers, nil)
	for patience := time.Now().Add(d.Timeout); err == nil; {
		select {
		case <-c.Ctx.Done():
			return c.Ctx.Err()
		case <-time.After(secondLook):
		}
		var now []doctor.Server
		if now, err = d.look(c, servers, before); err != nil {
			break
		}
		if doctor.Settled(before, now) || time.Now().After(patience) {
			return diagnose(c, now, doctor.Examine(before, now))
		}
		before = now // a server that has just been started has time until it serves
	}
	return err
}

// look asks all servers. One that has stood still before is not waited for again.
func (d *doctorCmd) look(c *cli.Console, servers []string, before []doctor.Server) ([]doctor.Server, error) {
	silent := map[string]doctor.Server{}
	for _, s := range before {
		if s.State == doctor.Silent {
			silent[s.Name] = s
		}
	}
	return askAll(c, servers, func(server string) doctor.Server {
		if s, ok := silent[server]; ok {
			return s
		}
		return d.visit(c, server)
	})
}

// visit asks one server.
func (d *doctorCmd) visit(c *cli.Console, server string) doctor.Server {
	s := doctor.Server{Name: server}
	answer, err := d.ask(c, server, "srvr")
	if err != nil {
		return unheard(s, err, d.Timeout)
	}
	status := fourletter.ReadSrvr(answer)
	switch {
	case fourletter.Idle(answer):
		s.State = doctor.Idle
		return s
	case status.Mode == "":
		s.State, s.Why = doctor.Unreachable, "no ZooKeeper is there, but something that answers "+strconv.Quote(answer[:min(len(answer), 60)])
		return s
	}
	s.Mode, s.Version, s.Zxid = status.Mode, status.Version, status.Zxid
	s.Outstanding, s.Latency = float64(status.Outstanding), status.Average

	start := time.Now()
	if answer, err = d.ask(c, server, "mntr"); err == nil {
		s.Doubt = time.Since(start).Seconds() / 2
		s.Asked = float64(start.UnixMicro())/1e6 + s.Doubt
		s.Numbers = fourletter.ReadMntr(answer)
		answer, err = d.ask(c, server, "conf")
	}
	switch {
	case errors.Is(err, errWordRefused):
	case err != nil:
		return unheard(s, err, d.Timeout)
	case fourletter.Idle(answer): // since a moment
		return doctor.Server{Name: server, State: doctor.Idle}
	default:
		s.Settings = doctor.ParseSettings(answer)
	}
	return s
}

// unheard adds to s why it has not answered.
func unheard(s doctor.Server, err error, patience time.Duration) doctor.Server {
	s.State, s.Why = doctor.Unreachable, cli.Plain(err)
	late := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	operation, network := errors.AsType[*net.OpError](err)
	lookup, unknown := errors.AsType[*net.DNSError](err)
	switch {
	case unknown:
		s.Why = "there is no host " + strconv.Quote(lookup.Name)
	case errors.Is(err, syscall.ECONNREFUSED):
		s.Why = "nothing listens there"
	case late && network && operation.Op == "dial":
		s.Why = fmt.Sprintf("no answer from this address in %v", patience)
	case late:
		s.State, s.Why = doctor.Silent, fmt.Sprintf("nothing came in %v", patience)
	}
	return s
}

// diagnose prints the findings, or that there are none, and what could not be examined.
func diagnose(c *cli.Console, servers []doctor.Server, findings []doctor.Finding) error {
	for _, f := range findings {
		if err := c.Printf("%s: %s\n    %s\n    What to do: %s\n", f.Server, printable(f.Fact), f.Meaning, f.Remedy); err != nil {
			return err
		}
	}
	if hidden := doctor.Hidden(servers); hidden != "" {
		fmt.Fprintln(c.Err, hidden)
	}
	if len(findings) > 0 {
		return cli.ExitCode(cli.ExitFailure)
	}
	return c.Printf("%s: nothing wrong\n", cli.ServerCount(len(servers)))
}

// printable keeps what a server says from the terminal's controls.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}
