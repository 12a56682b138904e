package zabtest

import (
	"slices"

	"quoll/zab"
)

// Link is a connection between two servers. End 0 is the one that dialed.
type Link struct {
	ends [2]linkEnd
}

type linkEnd struct {
	server *Server
	id     zab.LinkID
	inbox  []inFlight
	open   bool // this end has not closed, and has not seen the link break
	eof    bool // the other end has closed: after inbox there is nothing
}

// inFlight is a frame on its way.
type inFlight struct {
	frame
	sentIn int // see Env.commands
	id     int // see Flight
}

// find returns the link with an end of that number, and which end it is.
func (e *Env) find(id zab.LinkID) (*Link, int) {
	for _, l := range e.links {
		for i := range l.ends {
			if l.ends[i].id == id {
				return l, i
			}
		}
	}
	return nil, 0
}

func (e *Env) peerOf(id zab.LinkID) zab.ServerID {
	if l, i := e.find(id); l != nil {
		return l.ends[1-i].server.ID
	}
	return 0
}

// closeEnd closes one end. Messages on their way to the other end still arrive; then that end sees the link break.
func (e *Env) closeEnd(l *Link, i int) {
	l.ends[i].open = false
	l.ends[i].inbox = nil
	l.ends[1-i].eof = true
	e.removeClosedLinks()
}

func (e *Env) removeClosedLinks() {
	e.links = slices.DeleteFunc(e.links, func(l *Link) bool {
		return !l.ends[0].open && !l.ends[1].open
	})
}

// Connect completes the pending dial of s.
func (e *Env) Connect(s *Server) bool {
	if s.Peer == nil || s.host.dialing == 0 {
		return false
	}
	to := e.servers[s.host.dialing-1]
	if twin := e.twin(); s.followsTwin && twin != nil {
		to = twin
	}
	if to.Peer == nil || e.IsCut(s, to) {
		return false
	}
	l := &Link{}
	for i, end := range []*Server{s, to} {
		e.lastLink++
		l.ends[i] = linkEnd{server: end, id: e.lastLink, open: true}
	}
	e.links = append(e.links, l)
	e.logf("%s connects to %s", s.name(), to.name())
	s.host.linkUp(s, l.ends[0].id, to.ID, true)
	if l.ends[1].open {
		to.host.linkUp(to, l.ends[1].id, s.ID, false)
	}
	return true
}

// Break breaks a link. Both ends notice, and messages in flight are lost.
func (e *Env) Break(l *Link) {
	for i := range l.ends {
		l.ends[i].inbox, l.ends[i].eof = nil, true
	}
	for i := range l.ends {
		e.Deliver(l, i)
	}
}

// Deliver passes the next message, or the news that the link is down, to end i of a link. It
// reports whether there was anything to deliver.
func (e *Env) Deliver(l *Link, i int) bool {
	end := &l.ends[i]
	if !end.open {
		return false
	}
	s, from := end.server, l.ends[1-i].server
	switch {
	case len(end.inbox) > 0:
		p := end.inbox[0]
		end.inbox = end.inbox[1:]
		e.seen[p.msg.Kind.String()]++
		e.sentIn = p.sentIn
		if e.trace != nil {
			e.logf("%s→%s %s", from.name(), s.name(), Describe(&p.msg))
		}
		e.checker.Heard(&s.Subject, end.id, &p.msg)
		s.host.receive(s, end.id, p.frame)
	case end.eof:
		e.hangUp(l, i)
	default:
		return false
	}
	return true
}

// hangUp makes end i lose a link, with the messages that it has not received. The other end notices
// only after it has received its own.
func (e *Env) hangUp(l *Link, i int) {
	s := l.ends[i].server
	e.closeEnd(l, i)
	e.logf("%s loses the link to %s", s.name(), l.ends[1-i].server.name())
	s.host.linkDown(s, l.ends[i].id)
}

// pending reports whether Deliver has something for end i of a link.
func (l *Link) pending(i int) bool {
	return l.ends[i].open && (len(l.ends[i].inbox) > 0 || l.ends[i].eof)
}

// Open returns the end of the link that s has open, or -1 if there is none.
func (l *Link) Open(s *Server) int {
	for i := range l.ends {
		if l.ends[i].server == s && l.ends[i].open {
			return i
		}
	}
	return -1
}

// Next returns the kind of the next message for end i, or 0 if there is none.
func (l *Link) Next(i int) zab.Kind {
	if len(l.ends[i].inbox) == 0 {
		return 0
	}
	return l.ends[i].inbox[0].msg.Kind
}

// Cut breaks all links between two servers and prevents new ones until Heal is called.
func (e *Env) Cut(a, b *Server) {
	e.cut[pair(a, b)] = true
	for _, l := range slices.Clone(e.links) {
		if l.joins(a, b) {
			e.Break(l)
		}
	}
}

// Heal lets two servers connect again.
func (e *Env) Heal(a, b *Server) { delete(e.cut, pair(a, b)) }

// IsCut reports whether two servers cannot connect.
func (e *Env) IsCut(a, b *Server) bool { return e.cut[pair(a, b)] }

func pair(a, b *Server) [2]zab.ServerID {
	return [2]zab.ServerID{min(a.ID, b.ID), max(a.ID, b.ID)}
}

func (l *Link) joins(a, b *Server) bool {
	x, y := l.ends[0].server, l.ends[1].server
	return (x == a && y == b) || (x == b && y == a)
}
