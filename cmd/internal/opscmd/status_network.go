package opscmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quoll/cmd/internal/cli"
	"quoll/transport/fourletter"
	"quoll/transport/peers"
)

// diagnosis returns a server's reply to diag, or nil. known is true if some server has shown that it
// knows the word; one that is not serving does not state its version.
func (s *statusCmd) diagnosis(c *cli.Console, server string, status *serverStatus, known bool) *fourletter.Diagnosis {
	if !fourletter.IsQuoll(status.Version) && (!status.idle || (!known && !s.Network)) {
		return nil
	}
	response, _ := s.ask(c, server, "diag") // without it the network is not shown
	return fourletter.ReadDiag(response)
}

func (s *serverStatus) peers() []fourletter.Peer {
	if s.diagnosis == nil {
		return nil
	}
	return s.diagnosis.Peers
}

// leaderColumns returns a server's round trip to the leader and its lag, as cells of a table.
func leaderColumns(s *serverStatus, all []serverStatus) (roundTrip, lag string) {
	roundTrip = "-"
	lag = "-"
	for _, p := range s.peers() {
		if p.Leads {
			roundTrip = roundTripCell(&p.Election)
		}
	}
	for i := range all {
		for _, p := range all[i].peers() {
			if p.LagMs != nil && s.diagnosis != nil && p.ID == s.diagnosis.ID {
				roundTrip = roundTripCell(&p.Election)
				lag = millisecondsCell(*p.LagMs)
			}
		}
	}
	return roundTrip, lag
}

func roundTripCell(c *fourletter.Channel) string {
	if c.RoundTripMs <= 0 {
		return "-"
	}
	return millisecondsCell(c.RoundTripMs)
}

func millisecondsCell(ms float64) string { return strconv.FormatFloat(ms, 'f', 1, 64) }

// showNetwork prints each server's view of every peer and channel.
func showNetwork(c *cli.Console, servers []string, all []serverStatus) error {
	w := new(strings.Builder)
	fmt.Fprintln(w, "SERVER\tID\tPEER\tCHANNEL\tSTATE\tRTT ms\tLAG ms\tLAST ERROR")
	for i := range all {
		if all[i].err == nil && all[i].Mode != "standalone" && len(all[i].peers()) == 0 {
			fmt.Fprintf(c.Err, "%s: does not report its connections\n", servers[i])
		}
		for _, p := range all[i].peers() {
			row := func(name string, ch *fourletter.Channel, lag string) {
				fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\t%s\t%s\t%s\n", servers[i], all[i].diagnosis.ID, p.ID, name,
					printable(string(ch.State)), roundTripCell(ch), lag, cmp.Or(lastErrorCell(ch), "-"))
			}
			lag := "-"
			if p.LagMs != nil {
				lag = millisecondsCell(*p.LagMs)
			}
			row("election", &p.Election, "-")
			row("quorum", &p.Quorum, lag)
		}
	}
	return printTable(c, w.String(), 4)
}

func lastErrorCell(c *fourletter.Channel) string {
	if c.LastError() == "" {
		return ""
	}
	age := time.Duration(c.ErrorAgeMs) * time.Millisecond
	return fmt.Sprintf("%v ago: %s", age.Round(time.Second), printable(c.LastError()))
}

// warnOfChannels names the failed channels between servers that serve clients.
func warnOfChannels(c *cli.Console, servers []string, all []serverStatus) {
	serves := func(id uint64) bool {
		return slices.ContainsFunc(all, func(s serverStatus) bool { return s.err == nil && s.diagnosis != nil && s.diagnosis.ID == id })
	}
	for i := range all {
		failed := fourletter.FailedPeers(all[i].peers(), peers.LastingFailureMs, serves)
		if all[i].err == nil && failed != nil {
			fmt.Fprintf(c.Err, "%s: has failed connections to servers %v; --network shows why\n", servers[i], failed)
		}
	}
}
