package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quoll/transport/fourletter"
	"quoll/transport/peers"
	"quoll/zab"
)

// This file examines the connections between the servers, from their replies to diag.

const (
	// aliveLagMs is the lag up to which the leader's report shows that a learner is running.
	aliveLagMs = 2000
	// shownLinks limits the connections that one finding describes.
	shownLinks = 3
)

// brokenLink is a connection that a server cannot make.
type brokenLink struct {
	from     *Server
	to       uint64
	peerPort bool // otherwise the election port
	channel  *fourletter.Channel
}

func (f brokenLink) String() string {
	port := "election"
	if f.peerPort {
		port = "peer"
	}
	if !f.channel.Failing { // its own dial succeeds
		return fmt.Sprintf("server %d does not connect to the %s port of server %d", f.to, port, f.from.Diagnosis.ID)
	}
	return fmt.Sprintf("server %d cannot connect to the %s port of server %d: %s",
		f.from.Diagnosis.ID, port, f.to, f.channel.LastError())
}

// causeTwoCopies means that different processes respond at the two addresses of a member.
const causeTwoCopies = "two copies"

// refusalRemedies holds the causes that prove that the network works, and how to fix each.
var refusalRemedies = map[string]string{
	"expired certificate": "renew the quorum certificates, which the servers reload by themselves, and check the clocks.",
	"TLS":                 "correct the certificates, trust stores or ssl.quorum settings; the logs on both sides have details.",
	"wrong cluster":       "give all servers the same quoll.clusterName, or correct a server.N line that points at another ensemble.",
	"authentication":      "correct the JAAS files or the quorum.auth settings; the rejecting server's log has details.",
	"wrong server":        "make the server.N lines and each server's myid agree.",
	"duplicate id":        "give each server its own myid.",
	causeTwoCopies:        "disable the old host, unless another ensemble uses it; then check zoo.cfg and restart.",
	"unknown id":          "give all servers the same server.N lines.",
	"membership mismatch": "give all servers the same server.N, group.N and weight.N lines.",
	"wrong port":          "correct the order of the ports in the server.N lines: the peer port comes first, then the election port.",
	"version":             "run the same release on all servers.",
	"unknown protocol":    "check that the address in the server.N line belongs to Quoll, and that sslQuorum is the same on all servers.",
}

func (f brokenLink) refused() bool {
	return f.channel.Failing && refusalRemedies[f.channel.Cause] != ""
}

// fromObserver asks the voters' list, because a server that is not serving reports no mode.
func (f brokenLink) fromObserver() bool {
	return !slices.Contains(f.from.Diagnosis.Voters, f.from.Diagnosis.ID)
}

func (f brokenLink) remedy() string {
	switch {
	case f.refused():
		return refusalRemedies[f.channel.Cause]
	case f.channel.Failing && f.channel.Cause == "DNS":
		return "make the host names of the server.N lines resolve on all servers."
	case f.channel.Failing && f.channel.Cause == "closed":
		return "the connection is accepted and then closed: check that sslQuorum is the same on all servers, " +
			"and any proxy between them. The log of the other server has details."
	case f.peerPort && f.fromObserver():
		return "allow connections from the observers to every voter, on the first port of its server.N line (usually 2888)."
	case f.peerPort:
		return "allow connections between all voters, in both directions, to the first port of their server.N lines (usually 2888)."
	default:
		return checkPorts
	}
}

// peersOf returns a server's views of its peers, if it has responded to diag.
func peersOf(s *Server) []fourletter.Peer {
	if !diagnosed(s) {
		return nil
	}
	return s.Diagnosis.Peers
}

func peerOf(s *Server, id uint64) *fourletter.Peer {
	all := peersOf(s)
	if i := slices.IndexFunc(all, func(p fourletter.Peer) bool { return p.ID == id }); i >= 0 {
		return &all[i]
	}
	return nil
}

// numbered returns the server with an ID, if it has responded and is known to have it.
func numbered(servers []Server, id uint64) *Server {
	for i := range servers {
		s := &servers[i]
		if (diagnosed(s) && s.Diagnosis.ID == id) || s.Settings["serverId"] == strconv.FormatUint(id, 10) {
			return s
		}
	}
	return nil
}

// evidentBrokenLinks returns the broken links between voters that cannot be due to a stopped peer:
// refusals, and blocked peer ports, which are probed only while the election port responds.
func evidentBrokenLinks(servers []Server) (all []brokenLink) {
	for i := range servers {
		s := &servers[i]
		peers := peersOf(s)
		for j := range peers {
			p := &peers[j]
			election := brokenLink{s, p.ID, false, &p.Election}
			link := brokenLink{s, p.ID, true, &p.Quorum}
			switch {
			case p.Observer || s.Diagnosis.Condition == fourletter.Observer: // no quorum depends on them
			case p.Election.Failed() && election.refused():
				all = append(all, election)
			case isBlocked(&p.Quorum):
				all = append(all, link)
			}
		}
	}
	return all
}

func isBlocked(c *fourletter.Channel) bool {
	return c.State == fourletter.ChannelBlocked && c.FailedMs >= peers.LastingFailureMs
}

// inService reports whether a member serves clients or, if it was not examined, is evidently running.
func inService(servers []Server, id uint64) bool {
	if s := numbered(servers, id); s != nil {
		return s.serves()
	}
	return slices.ContainsFunc(servers, func(s Server) bool {
		p := peerOf(&s, id)
		if p == nil {
			return false
		}
		follows := p.Quorum.State == fourletter.ChannelUp && p.LagMs != nil && *p.LagMs < aliveLagMs
		return follows || p.Election.State == fourletter.ChannelUp
	})
}

// latentBrokenLinks returns the persistently broken links between servers that are in service.
func latentBrokenLinks(servers []Server) (all []brokenLink) {
	for i := range servers {
		s := &servers[i]
		peers := peersOf(s)
		for j := range peers {
			p := &peers[j]
			switch {
			case !s.serves() || !inService(servers, p.ID):
			case p.Observer && s.Mode == "observer": // they never need each other
			case isBlocked(&p.Quorum):
				all = append(all, brokenLink{s, p.ID, true, &p.Quorum})
			case electionBroken(s, p, numbered(servers, p.ID)):
				all = append(all, brokenLink{s, p.ID, false, &p.Election})
			}
		}
	}
	return all
}

// electionBroken reports whether the election channel from s to p is persistently broken, and s is
// the one to describe it. other is p's own reply, or nil. It must agree, since it may have just
// started.
func electionBroken(s *Server, p *fourletter.Peer, other *Server) bool {
	if p.Election.FailedMs < peers.LastingFailureMs {
		return false
	}
	if other == nil || !diagnosed(other) {
		return true
	}
	id := s.Diagnosis.ID
	back := peerOf(other, id)
	switch {
	case back == nil:
		return s.Mode == "observer"
	case back.Election.FailedMs < peers.LastingFailureMs:
		return false
	case p.Election.Failing != back.Election.Failing:
		return p.Election.Failing
	default:
		return id < p.ID
	}
}

// summarize describes broken links, and returns the servers that report them and the remedy for the
// first. Refusals come first, because they say the most.
func summarize(broken []brokenLink) (servers, fact, remedy string) {
	slices.SortStableFunc(broken, func(a, b brokenLink) int { return cmp.Compare(a.vagueness(), b.vagueness()) })
	var reporters, facts []string
	for i, f := range broken {
		if !slices.Contains(reporters, f.from.Name) {
			reporters = append(reporters, f.from.Name)
		}
		repeats := i > 0 && f.refused() && f.channel.Cause == broken[i-1].channel.Cause // such a text is long
		if len(facts) < shownLinks && !repeats {
			facts = append(facts, f.String())
		}
	}
	if more := len(broken) - len(facts); more > 0 {
		facts = append(facts, "and "+plural(float64(more), "more connection")+", which quoll status --network lists")
	}
	return strings.Join(reporters, ", "), strings.Join(facts, "; "), broken[0].remedy()
}

func (f brokenLink) vagueness() int {
	switch {
	case f.refused():
		return 0
	case f.channel.Failing:
		return 1
	default:
		return 2
	}
}

// network finds broken connections that clients do not notice yet.
func network(servers []Server) []Finding {
	broken := latentBrokenLinks(servers)
	if len(broken) == 0 {
		return nil
	}
	f := Finding{
		Problem: PeerUnreachable,
		Meaning: "Clients are served, but the ensemble tolerates fewer failures than it should, " +
			"and a server may be unable to join the next leader.",
	}
	f.Server, f.Fact, f.Remedy = summarize(broken)
	if !slices.ContainsFunc(broken, func(f brokenLink) bool { return !f.peerPort || !f.fromObserver() }) {
		f.Meaning = "Clients are served, but an observer stops serving if a voter that it cannot connect to becomes the leader."
	}
	if !couldReplaceLeader(servers, broken) && couldReplaceLeader(servers, nil) {
		f.Problem = ElectionWouldFail
		f.Fact = "the next election would fail: " + f.Fact
		f.Meaning = "Clients are served only for as long as the present leader runs. Restart no server until this is fixed."
	}
	return []Finding{f}
}

// couldReplaceLeader reports whether some voter other than the leader could gather a quorum without
// it. A supporter needs the election channel to that voter, and its peer port.
func couldReplaceLeader(servers []Server, broken []brokenLink) bool {
	view := with(servers, func(s *Server) bool { return s.serves() && len(peersOf(s)) > 0 })[0]
	ensemble, err := ensembleOf(view.Diagnosis)
	if err != nil {
		return true
	}
	left := slices.DeleteFunc(slices.Clone(view.Diagnosis.Voters), func(id uint64) bool {
		p := peerOf(&view, id)
		return !inService(servers, id) || (p == nil && view.Mode == "leader") || (p != nil && p.Leads)
	})
	return slices.ContainsFunc(left, func(candidate uint64) bool {
		var supporters zab.Set
		for _, id := range left {
			if !slices.ContainsFunc(broken, func(f brokenLink) bool { return f.prevents(id, candidate) }) {
				supporters.Add(zab.MakeServerID(id))
			}
		}
		return ensemble.Electable(zab.MakeServerID(candidate)) && ensemble.Quorum(supporters)
	})
}

// prevents reports whether the broken link keeps a voter from following a candidate.
func (f brokenLink) prevents(voter, candidate uint64) bool {
	from := f.from.Diagnosis.ID
	return (from == voter && f.to == candidate) || (!f.peerPort && from == candidate && f.to == voter)
}

func ensembleOf(d *fourletter.Diagnosis) (*zab.Ensemble, error) {
	cfg := zab.EnsembleConfig{Groups: map[int][]zab.ServerID{}, Weights: map[zab.ServerID]int{}}
	for _, id := range d.Voters {
		cfg.Voters = append(cfg.Voters, zab.MakeServerID(id))
	}
	for _, w := range d.Weights {
		id := zab.MakeServerID(w.ID)
		cfg.Groups[w.Group] = append(cfg.Groups[w.Group], id)
		cfg.Weights[id] = w.Weight
	}
	return zab.NewEnsemble(cfg)
}

// brokenLinksBetween returns the failed dials between the servers of two lists. All have responded,
// so none of the failures is due to a stopped server.
func brokenLinksBetween(these, those []Server) (all []brokenLink) {
	for i := range these {
		s := &these[i]
		peers := peersOf(s)
		for j := range peers {
			p := &peers[j]
			switch {
			case numbered(those, p.ID) == nil:
			case p.Election.Failed() && p.Election.Failing:
				all = append(all, brokenLink{s, p.ID, false, &p.Election})
			case p.Quorum.Failed() && p.Quorum.Failing:
				all = append(all, brokenLink{s, p.ID, true, &p.Quorum})
			}
		}
	}
	return all
}
