package replica

import (
	"slices"

	"quoll/tree"
	"quoll/zab"
)

// The leader compares each learner's tree with its own. A lease grant names the leader's last
// logged zxid, which neither of them can have passed yet. Both note their digest when they reach
// it, and the learner reports its own.

// digestSample is the digest of this server's tree at a zxid.
type digestSample struct {
	zxid   zab.Zxid
	digest uint64
	taken  bool
}

// digestCheck is the leader's comparison with the learner on one link.
type digestCheck struct {
	link              zab.LinkID
	own, theirs       digestSample
	compared, differs bool // the result of the previous comparison
}

// digestState holds the comparisons in progress.
type digestState struct {
	due       []*digestSample // not taken yet, in zxid order
	requested []*digestSample `rest:"kept"` // by the leader, likewise
	checks    []*digestCheck
	poll      *poll // see poll.go; nil if none is in progress
	pollDue   bool  // a comparison has failed since the last one began

	mismatches int64  // in all roles so far
	verdict    string // why this server's tree is wrong, or ""; it outlasts the role too
}

// reset discards the comparisons of a role that has ended.
func (d *digestState) reset() { *d = digestState{mismatches: d.mismatches, verdict: d.verdict} }

// sample fills in s once the tree has reached its zxid.
func (d *digestState) sample(s *digestSample, t *tree.Tree) {
	d.due = append(d.due, s)
	d.take(t)
}

// take fills in the samples that are due.
func (d *digestState) take(t *tree.Tree) {
	for len(d.due) > 0 && d.due[0].zxid <= t.Applied() {
		d.due[0].digest = t.Digest()
		d.due[0].taken = d.due[0].zxid == t.Applied()
		d.due = d.due[1:]
	}
}

// handleGrant handles the zxid in a lease grant.
func (d *digestState) handleGrant(grant *zab.Message, t *tree.Tree) {
	if grant.Revalidation.Session == 0 && grant.Zxid != 0 {
		d.handleRequest(grant.Zxid, t)
	}
}

func (d *digestState) handleRequest(z zab.Zxid, t *tree.Tree) {
	s := &digestSample{zxid: z}
	d.requested = append(d.requested, s)
	d.sample(s, t)
}

// report sends the requested digests to the leader, once they have been taken.
func (d *digestState) report(z *zab.Peer, out *zab.Actions) {
	d.requested = slices.DeleteFunc(d.requested, func(s *digestSample) bool {
		if s.taken {
			z.ToLeader(&zab.Message{Kind: zab.Digest, Zxid: s.zxid, Sum: s.digest}, out)
		}
		return s.taken
	})
}

// receive handles a Digest message, in any role.
func (d *digestState) receive(link zab.LinkID, m *zab.Message, z *zab.Peer, t *tree.Tree) {
	switch {
	case !z.IsLeaderLink(link):
		d.handleReport(link, m, z)
	case m.Sum != 0:
		d.handleVerdict(m)
	case z.Serving():
		d.handleRequest(m.Zxid, t)
	}
}

func (d *digestState) find(link zab.LinkID) *digestCheck {
	if i := slices.IndexFunc(d.checks, func(c *digestCheck) bool { return c.link == link }); i >= 0 {
		return d.checks[i]
	}
	return nil
}

// handleReport handles a learner's digest.
func (d *digestState) handleReport(link zab.LinkID, m *zab.Message, z *zab.Peer) {
	if c := d.find(link); c != nil && c.own.zxid == m.Zxid {
		c.theirs = digestSample{m.Zxid, m.Sum, true}
	}
	if id, open := z.Learner(link); open && d.poll != nil && d.poll.asked.Has(id) && d.poll.own.zxid == m.Zxid {
		d.poll.digests[id] = m.Sum
	}
}

// nextCheck completes the comparison with a learner, and returns the zxid of the next one. It
// returns 0 while either digest is missing.
func (d *digestState) nextCheck(link zab.LinkID, z *zab.Peer, t *tree.Tree) zab.Zxid {
	c := d.find(link)
	switch {
	case c == nil:
		c = &digestCheck{link: link}
		closed := func(old *digestCheck) bool {
			_, open := z.Learner(old.link)
			return !open
		}
		d.checks = append(slices.DeleteFunc(d.checks, closed), c)
	case c.own.zxid == 0: // the log was empty
	case !c.own.taken || !c.theirs.taken:
		return 0
	default:
		c.compared = true
		c.differs = c.own != c.theirs
		if c.differs {
			d.mismatches++
			d.pollDue = true
		}
	}
	c.own = digestSample{zxid: z.LastLogged()}
	c.theirs = digestSample{}
	d.sample(&c.own, t)
	return c.own.zxid
}

// DigestMismatches returns how many comparisons of trees have failed while this server was leading.
func (p *Replica) DigestMismatches() int64 { return p.digests.mismatches }

// Diverged returns, on the leader, the servers whose trees differ from most others, in ascending
// order. That is the leader itself if most learners disagree with it. A tie includes both sides.
func (p *Replica) Diverged() []zab.ServerID { return p.digests.diverged(p.cfg.ID, p.zab) }

func (d *digestState) diverged(self zab.ServerID, z *zab.Peer) []zab.ServerID {
	var differ []zab.ServerID
	agree := []zab.ServerID{self}
	for _, c := range d.checks {
		if id, open := z.Learner(c.link); open && c.differs {
			differ = append(differ, id)
		} else if open && c.compared {
			agree = append(agree, id)
		}
	}
	switch {
	case len(differ) > len(agree):
		differ = agree
	case len(differ) == len(agree):
		differ = append(differ, agree...)
	}
	slices.Sort(differ)
	return differ
}
