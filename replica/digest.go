package replica

import (
	"slices"

	"quoll/zab"
)

// The leader compares each learner's tree with its own. A lease grant names the leader's last
// logged zxid, which neither of them can have passed yet. Both note their digest when they reach
// it, and the learner reports its own. Earlier releases neither name a zxid nor report, so they are
// not compared.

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

// digestState is reset with the role.
type digestState struct {
	due       []*digestSample // not taken yet, in zxid order
	requested *digestSample   // by the leader
	checks    []*digestCheck
}

// sampleDigest fills in s once the tree has reached its zxid.
func (p *Replica) sampleDigest(s *digestSample) {
	p.digests.due = append(p.digests.due, s)
	p.takeDigests()
}

func (p *Replica) takeDigests() {
	for d := &p.digests; len(d.due) > 0 && d.due[0].zxid <= p.tree.Applied(); d.due = d.due[1:] {
		d.due[0].digest, d.due[0].taken = p.tree.Digest(), d.due[0].zxid == p.tree.Applied()
	}
}

// handleDigestRequest handles the zxid in a lease grant.
func (p *Replica) handleDigestRequest(grant *zab.Message) {
	if grant.Revalidation.Session == 0 && grant.Zxid != 0 {
		p.digests.requested = &digestSample{zxid: grant.Zxid}
		p.sampleDigest(p.digests.requested)
	}
}

func (p *Replica) reportDigest(out *Actions) {
	if s := p.digests.requested; s != nil && s.taken {
		p.zab.ToLeader(&zab.Message{Kind: zab.Digest, Zxid: s.zxid, Sum: s.digest}, &out.Actions)
		p.digests.requested = nil
	}
}

func (d *digestState) find(link zab.LinkID) *digestCheck {
	if i := slices.IndexFunc(d.checks, func(c *digestCheck) bool { return c.link == link }); i >= 0 {
		return d.checks[i]
	}
	return nil
}

func (p *Replica) handleDigest(link zab.LinkID, m *zab.Message) {
	if c := p.digests.find(link); c != nil && c.own.zxid == m.Zxid {
		c.theirs = digestSample{m.Zxid, m.Sum, true}
	}
}

// nextDigestCheck completes the comparison with a learner, and returns the zxid of the next one. It
// returns 0 while either digest is missing.
func (p *Replica) nextDigestCheck(link zab.LinkID) zab.Zxid {
	d := &p.digests
	c := d.find(link)
	switch {
	case c == nil:
		c = &digestCheck{link: link}
		closed := func(old *digestCheck) bool { _, open := p.zab.Learner(old.link); return !open }
		d.checks = append(slices.DeleteFunc(d.checks, closed), c)
	case c.own.zxid == 0: // the log was empty
	case !c.own.taken || !c.theirs.taken:
		return 0
	default:
		if c.compared, c.differs = true, c.own != c.theirs; c.differs {
			p.digestMismatches++
		}
	}
	c.own, c.theirs = digestSample{zxid: p.zab.LastLogged()}, digestSample{}
	p.sampleDigest(&c.own)
	return c.own.zxid
}

// DigestMismatches returns how many comparisons of trees have failed while this server was leading.
func (p *Replica) DigestMismatches() int64 { return p.digestMismatches }

// Diverged returns, on the leader, the servers whose trees differ from most others, in ascending
// order. That is the leader itself if most learners disagree with it. A tie includes both sides.
func (p *Replica) Diverged() []zab.ServerID {
	var differ []zab.ServerID
	agree := []zab.ServerID{p.cfg.ID}
	for _, c := range p.digests.checks {
		if id, open := p.zab.Learner(c.link); open && c.differs {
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
