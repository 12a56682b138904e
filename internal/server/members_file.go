package server

import (
	"context"
	"slices"

	"quoll/config"
	"quoll/membership"
	"quoll/zab"
)

// noteCommitted is called after each turn. When a membership is committed, it has the list remembered. If a client has asked for it,
// the list is written into the configuration, too.
func (s *Server) noteCommitted(m *zab.Membership) {
	if m.Since == s.savedSince || m.Since > s.replica.Tree().Applied() || !s.replica.Serving() {
		return
	}
	s.savedSince = m.Since
	l, err := membership.Parse(m.Text)
	if err != nil || l.Old != nil || s.cfg.Standalone() {
		return
	}
	list := s.dynamicList(l)
	switch {
	case l.Server(s.cfg.MyID) == nil: // it could not start with a list that does not name it
		own := s.ownLine(l)
		own.Observer = true
		list.Servers = append(list.Servers, own)
	case l.Request == zab.RequestID{}:
	case s.replica.Wish() == m.Since: // the operator has written the configuration after this change
	default:
		s.toSave.offer(list)
	}
	s.toRemember.offer(list)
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
	own := l.Server(s.cfg.MyID)
	return config.DynamicList{
		Version: l.Version, Self: s.cfg.MyID, Servers: servers, Groups: l.Groups, Weights: l.Weights,
		Ready: (own == nil || own.Observer) && s.ensemble.IsVoter(s.cfg.MyID),
	}
}

// listWriter takes lists to a goroutine that writes them, so that writes of clients do not wait for these files. Nil: none are written.
type listWriter chan config.DynamicList

// offer is called by the loop only.
func (w listWriter) offer(list config.DynamicList) {
	if w == nil {
		return
	}
	select {
	case <-w: // only the newest counts
	default:
	}
	w <- list
}

// startListWriter returns nil if write is nil.
func (s *Server) startListWriter(ctx context.Context, write func(config.DynamicList) error, where string) listWriter {
	if write == nil {
		return nil
	}
	w := make(listWriter, 1)
	s.wg.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case list := <-w:
				if err := write(list); err != nil {
					s.logger.Warn("the new list of servers is not written; nothing is lost, the server finds it in its log", "into", where, "err", err)
				}
			}
		}
	})
	return w
}
