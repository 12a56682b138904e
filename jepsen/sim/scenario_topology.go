package sim

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quoll/election"
	"quoll/zab"
	"quoll/zab/zabtest"
)

// The machines and networks of an experiment: regions, latencies, bandwidth, disks and quorums.

// region is a named set of servers.
type region struct {
	name    string
	servers []*server
}

func (p *scenario) region(c *command) error {
	name := c.values["NAME"]
	if p.reserved[name] || p.clients[name] != nil {
		return fmt.Errorf("the name %s is taken", name)
	}
	p.reserved[name] = true
	p.regions = append(p.regions, region{name, c.servers})
	return nil
}

// delay is a duration in µs: base, plus a uniformly random part of up to jitter.
type delay struct{ base, jitter int64 }

func (d *delay) sample(w *World) int64 { return w.between(d.base, d.base+d.jitter) }

// delay reads a statement's TIME and jitter.
func (p *scenario) delay(c *command) *delay {
	d := &delay{c.micros("TIME"), c.micros("jitter")}
	p.w.slowestUs = max(p.w.slowestUs, d.base+d.jitter)
	return d
}

// eachDirection calls do for every direction from one set of servers to another.
func (p *scenario) eachDirection(from, to []*server, do func(*direction)) {
	for _, a := range from {
		for _, b := range to {
			if a != b {
				do(p.w.net.direction(a.id, b.id))
			}
		}
	}
}

// latency sets the one-way delay between two groups of servers.
func (p *scenario) latency(c *command) error {
	d := p.delay(c)
	if d.base < 1 {
		return errors.New("a latency must be at least 1us")
	}
	set := func(v *direction) { v.delay = d }
	p.eachDirection(c.groups[0], c.groups[1], set)
	if !c.has("oneway") {
		p.eachDirection(c.groups[1], c.groups[0], set)
	}
	return nil
}

// checkLatencies rejects a latency matrix with a gap. The default would put two regions next to each
// other, and a measurement would look plausible but be wrong.
func (p *scenario) checkLatencies() error {
	var gap error
	anySet := false
	up := slices.DeleteFunc(slices.Clone(p.w.servers), func(s *server) bool { return !s.up })
	for _, a := range up {
		for _, b := range up {
			either, both := false, false
			for _, r := range p.regions {
				hasA, hasB := slices.Contains(r.servers, a), slices.Contains(r.servers, b)
				either, both = either || hasA || hasB, both || (hasA && hasB)
			}
			if a != b && p.w.net.direction(a.id, b.id).delay != nil {
				anySet = true
			} else if either && !both && gap == nil {
				gap = fmt.Errorf("no latency is set from %s to %s: add a latency statement for them, "+
					"or put them in the same region", p.located(a), p.located(b))
			}
		}
	}
	if !anySet {
		return nil // the regions are only names
	}
	return gap
}

// located names a server and its region.
func (p *scenario) located(s *server) string {
	name := "no region"
	if i := slices.IndexFunc(p.regions, func(r region) bool { return slices.Contains(r.servers, s) }); i >= 0 {
		name = p.regions[i].name
	}
	return fmt.Sprintf("%s (%s)", zabtest.Name(s.id), name)
}

func (p *scenario) fsync(c *command) error {
	for _, s := range c.servers {
		s.fsync = p.delay(c)
	}
	return nil
}

// pipe is a capacity that messages share. They pass through it one at a time.
type pipe struct {
	bitsPerSecond float64
	freeAt        float64 // µs
}

// pass returns when a message that reaches the pipe at a given time has left it.
func (p *pipe) pass(at float64, bytes int) float64 {
	if p == nil {
		return at
	}
	p.freeAt = max(at, p.freeAt) + float64(8e6*float64(bytes))/p.bitsPerSecond
	return p.freeAt
}

var ratePattern = regexp.MustCompile(`^([1-9]\d{0,5})([kMG])bit$`)

// bandwidth limits each server's outgoing traffic or, given two groups, all traffic between them.
func (p *scenario) bandwidth(c *command) error {
	m := ratePattern.FindStringSubmatch(c.values["RATE"])
	n, _ := strconv.ParseFloat(m[1], 64) // validated by parse
	rate := n * map[string]float64{"k": 1e3, "M": 1e6, "G": 1e9}[m[2]]
	if len(c.groups) == 1 {
		for _, s := range c.servers {
			s.uplink = &pipe{bitsPerSecond: rate}
		}
		return nil
	}
	for i, from := range c.groups {
		shared := &pipe{bitsPerSecond: rate}
		p.eachDirection(from, c.groups[1-i], func(v *direction) { v.pipe = shared })
	}
	return nil
}

// Estimated overheads on the wire: of a message, and of each transaction or request in it.
const (
	messageBytes = 16
	entryBytes   = 16
)

func wireBytes(m *zab.Message) int {
	n := messageBytes + len(m.Membership) + 8*len(m.Sessions)
	for i := range m.Txns {
		n += entryBytes + len(m.Txns[i].Data)
	}
	for i := range m.Requests {
		n += entryBytes + len(m.Requests[i].Body)
	}
	return n
}

// carry sends bytes over a link and returns when they arrive, after all that was sent before.
func (n *network) carry(e *end, kind zab.Kind, bytes int) int64 {
	from, to := e.s, e.other().s
	n.w.meter.sent(from, kind.String(), bytes)
	left := n.direction(from.address, to.address).pipe.pass(from.uplink.pass(float64(n.w.now), bytes), bytes)
	return max(int64(left)+n.latency(from.address, to.address), e.lastAt)
}

// setQuorums reads the weights and quorum sizes of an ensemble statement. A size that is left out
// becomes the smallest safe one.
func (p *scenario) setQuorums(c *command, plan *Plan) error {
	n := plan.Voters
	election := c.number("election", 0)
	commit := c.number("commit", 0)
	if text, ok := c.values["weights"]; ok {
		for word := range strings.SplitSeq(text, ":") {
			weight, _ := strconv.Atoi(word) // validated by parse
			plan.Weights = append(plan.Weights, weight)
		}
		if len(plan.Weights) != n {
			return fmt.Errorf("%d weights for %d voters", len(plan.Weights), n)
		}
		if _, err := zab.NewEnsemble(plan.ensemble()); err != nil {
			return err
		}
	}
	switch {
	case election == 0 && commit == 0:
		return nil
	case plan.Weights != nil || plan.Spares > 0:
		return errors.New("quorum sizes cannot be combined with weights or spares")
	case max(election, commit) > n:
		return fmt.Errorf("a quorum cannot be larger than the %d voters", n)
	case election == 0:
		election = max(n/2+1, n-commit+1)
	case commit == 0:
		commit = n - election + 1
	}
	plan.electionQuorum, plan.commitQuorum = election, commit
	p.printf("an election needs %d of the %d voters, and a commit %d", election, n, commit)
	if election+commit <= n {
		p.printf("unsafe: an election quorum can miss a commit quorum, so a new leader can lack committed writes")
	}
	if 2*election <= n {
		p.printf("unsafe: two election quorums can be disjoint, so two leaders can choose the same epoch")
	}
	return nil
}

// leader makes a server the first leader, by deciding the election for it.
func (p *scenario) leader(c *command) error {
	w, s := p.w, c.servers[0]
	up := slices.DeleteFunc(slices.Clone(w.servers), func(o *server) bool { return !o.up })
	voters := slices.DeleteFunc(slices.Clone(up), func(o *server) bool { return !w.members().IsVoter(o.id) })
	all := func(servers []*server, ok func(*server) bool) bool {
		return !slices.ContainsFunc(servers, func(o *server) bool { return !o.up || !ok(o) })
	}
	switch {
	case !s.up || !w.members().Electable(s.id):
		return fmt.Errorf("%s must be a running voter with a weight", zabtest.Name(s.id))
	case !all(up, func(o *server) bool { return o.peer.Looking() || (o == s && o.peer.Leads()) }):
		return errors.New("the election is already decided: put leader directly after start")
	}
	w.plan.OracleUs = 1 // no votes are exchanged while the servers connect
	p.within(electUs, func() bool {
		connected := all(voters, func(o *server) bool { return o.round > 0 || !o.peer.Looking() })
		p.eachDirection(voters, voters, func(v *direction) { connected = connected && v.connected })
		return connected
	})
	err := p.decide(c)
	serves := func(o *server) bool { return o.peer.Serving() }
	p.within(electUs, func() bool { return all(voters, serves) })
	w.plan.OracleUs = 0
	for _, from := range up { // the real notifications, which the oracle has dropped
		for _, to := range up {
			if last := w.net.direction(from.id, to.id).last; last != nil {
				w.net.notify(from, election.Send{To: to.id, N: *last})
			}
		}
	}
	p.within(electUs, func() bool { return all(up, serves) })
	if w.violation == nil && (w.leader() != s || !all(up, serves)) {
		return fmt.Errorf("%s did not become the leader of all running servers: it needs a quorum, the most recent log, "+
			"and round trips well below the init and sync limits", zabtest.Name(s.id))
	}
	return err
}
