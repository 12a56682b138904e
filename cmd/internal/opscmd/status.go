package opscmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/opscmd/doctor"
	"quoll/transport/fourletter"
)

// statusCmd shows several servers side by side. It needs no whitelist, and also works
// with Apache ZooKeeper.
type statusCmd struct {
	severalServers
	Network bool `help:"Show each server's connections to its peers instead: state, round trip, lag and last error."`
	cli.OutputFlags
}

// AfterApply is called by the command line's parser.
func (s *statusCmd) AfterApply() error { return s.severalServers.AfterApply() }

// serverStatus is one server's reply to srvr.
type serverStatus struct {
	fourletter.Srvr
	err       error                 // nil: the server serves clients
	idle      bool                  // it responds, but does not serve
	diagnosis *fourletter.Diagnosis // only for the status command; may be nil

	unexamined bool // err does not show that it is down
}

// release returns the server's release of Quoll, or "" if it does not name one.
func (s *serverStatus) release() string {
	if s.diagnosis == nil {
		return ""
	}
	return s.diagnosis.Release
}

// maxLatency returns the maximum latency in whole milliseconds. srvr truncates it, but not the
// average, so it is rounded up where it would be the smaller of the two.
func (s *serverStatus) maxLatency() float64 { return max(s.Longest, math.Ceil(s.Average)) }

// Run performs the command. It fails if a server that the user named does not serve clients.
func (s *statusCmd) Run(c *cli.Console) error {
	t, err := s.targets(c)
	if err != nil {
		return err
	}
	all, err := askAll(c, t.servers, func(server string) serverStatus { return s.status(c, server) })
	if err != nil {
		return err
	}
	known := slices.ContainsFunc(all, func(s serverStatus) bool { return fourletter.IsQuoll(s.Version) })
	diagnoses, err := askAll(c, t.servers, func(server string) *fourletter.Diagnosis {
		return s.diagnosis(c, server, &all[slices.Index(t.servers, server)], known)
	})
	if err != nil {
		return err
	}
	for i := range all {
		all[i].diagnosis = diagnoses[i]
		if all[i].unexamined {
			t.unknown++
		}
	}
	if s.WantsJSON() {
		return statusJSON(c, &t, all)
	}
	defer t.report(c)
	show := showStatus
	if s.Network {
		show = showNetwork
	}
	if err := show(c, t.servers, all); err != nil {
		return err
	}
	serving := len(all)
	for i := range all {
		if err := all[i].err; err != nil {
			serving--
			fmt.Fprintf(c.Err, "%s: %v\n", t.servers[i], printable(cli.Plain(err)))
		}
	}
	if !s.Network {
		warnOfChannels(c, t.servers, all)
	}
	return t.outcome(c, serving)
}

// status sends srvr to a server.
func (s *severalServers) status(c *cli.Console, server string) serverStatus {
	response, err := s.ask(c, server, "srvr")
	if err != nil {
		failed := withFailure(doctor.Server{}, err, s.Timeout)
		return serverStatus{err: cli.ExplainAs(failed.Why, err), unexamined: failed.Obstacle != doctor.NoObstacle}
	}
	status := serverStatus{Srvr: fourletter.ReadSrvr(response), idle: fourletter.Idle(response)}
	if status.Mode == "" {
		status.err = cli.WithCode("NotServing", errors.New(strings.ReplaceAll(strings.TrimSpace(response), "\n", ". ")))
	}
	return status
}

func statusJSON(c *cli.Console, t *targets, all []serverStatus) error {
	servers, serving := make([]map[string]any, len(all)), 0
	for i, s := range all {
		if f := cli.NewFailure(s.err); s.err != nil {
			servers[i] = map[string]any{"server": t.servers[i], "serving": false, "error": f.Message, "code": f.Code}
			continue
		}
		serving++
		servers[i] = map[string]any{
			"server": t.servers[i], "serving": true, "mode": s.Mode, "zxid": cli.Hex(s.Zxid), "version": s.Version,
			"clients": s.Connections, "waiting": s.Outstanding, "znodes": s.Znodes, "avgLatencyMs": s.Average, "maxLatencyMs": s.maxLatency(),
		}
	}
	for i := range all {
		if peers := all[i].peers(); peers != nil {
			servers[i]["id"], servers[i]["peers"] = all[i].diagnosis.ID, peers
		}
		if release := all[i].release(); release != "" {
			servers[i]["release"] = release
		}
	}
	if err := c.JSON(map[string]any{"servers": servers, "notes": append([]string{}, t.missing...)}); err != nil {
		return err
	}
	return t.outcome(c, serving)
}

func showStatus(c *cli.Console, servers []string, all []serverStatus) error {
	last, serving := uint64(0), 0
	for i := range all {
		if all[i].err == nil {
			serving++
			if changes := all[i].Zxid << 32; changes != 0 { // 0: a new Apache ZooKeeper leader with no writes in its epoch
				last = max(last, all[i].Zxid)
			}
		}
	}
	w := new(strings.Builder)
	network := slices.ContainsFunc(all, func(s serverStatus) bool { return len(s.peers()) > 0 })
	header := "SERVER\tMODE\tZXID\tBEHIND\tCLIENTS\tWAITING\tLATENCY avg / max ms\tZNODES\tVERSION"
	if network {
		header += "\tRTT ms\tLAG ms"
	}
	if serving > 0 {
		fmt.Fprintln(w, header)
	}
	for i, server := range servers {
		if s := &all[i]; s.err == nil {
			fmt.Fprintf(w, "%s\t%s\t%#x\t%s\t%d\t%d\t%v / %v\t%d\t%s",
				server, printable(s.Mode), s.Zxid, behind(s.Zxid, last), s.Connections, s.Outstanding, s.Average, s.maxLatency(), s.Znodes,
				printable(cmp.Or(s.release(), s.Version)))
			if network {
				roundTrip, lag := leaderColumns(s, all)
				fmt.Fprintf(w, "\t%s\t%s", roundTrip, lag)
			}
			fmt.Fprintln(w)
		}
	}
	return printTable(c, w.String(), 1)
}

// behind returns the number of transactions between two zxids, which is known only within an epoch.
func behind(zxid, last uint64) string {
	const epoch = 1 << 32 // at least
	last = max(last, zxid)
	if last-zxid >= epoch {
		return "an epoch"
	}
	return strconv.FormatUint(last-zxid, 10)
}
