package quoll

import (
	"context"
	"slices"

	"quoll/config"
	"quoll/membership"
	"quoll/zab"
)

// noteRequested is called after each turn. When a membership that a client has asked for is committed, it has the list written
// into the configuration.
func (s *Server) noteRequested(m *zab.Membership) {
	if s.toSave == nil || m.Since == s.savedSince || m.Since > s.replica.Tree().Applied() || !s.replica.Serving() {
		return
	}
	s.savedSince = m.Since
	l, err := membership.Parse(m.Text)
	switch {
	case err != nil, l.Old != nil, l.Request == zab.RequestID{}:
	case l.Server(s.cfg.MyID) == nil: // it could not start with a list that does not name it
	case s.replica.Wish() == m.Since: // the operator has written the configuration after this change
	default:
		select {
		case <-s.toSave: // only the newest counts
		default:
		}
		s.toSave <- s.dynamicList(l)
	}
}

// dynamicList returns the servers of l with the addresses that this server uses.
func (s *Server) dynamicList(l *membership.List) config.DynamicList {
	servers := slices.DeleteFunc(s.allServers(l), func(spec ServerSpec) bool { return l.Server(spec.ID) == nil })
	for i := range servers {
		member := l.Server(servers[i].ID)
		servers[i].ClientAddress = member.Client
		if member.ID == s.cfg.MyID {
			servers[i] = s.ownLine(l)
		}
		servers[i].Observer = member.Observer
	}
	return config.DynamicList{
		Version: l.Version, Self: s.cfg.MyID, Servers: servers, Groups: l.Groups, Weights: l.Weights,
		Ready: l.Server(s.cfg.MyID).Observer && s.ensemble.IsVoter(s.cfg.MyID),
	}
}

// saveLists writes what noteRequested has found. It has a goroutine of its own, so that writes do not wait for these files.
func (s *Server) saveLists(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case list := <-s.toSave:
			if err := s.cfg.SaveServers(list); err != nil {
				s.logger.Warn("the new list of servers is not written into the configuration; nothing is lost, the server finds it in its log", "err", err)
			}
		}
	}
}
