package auth

import (
	"context"
	"slices"
	"sync"
	"time"

	"quoll/kerberos"
	"quoll/zab"
)

// pruneInterval is how often a server gives up on principals for which the KDC issues no ticket.
const pruneInterval = time.Minute

// peerServices decides for which service principals a server keeps tickets. A peer with two
// addresses has a principal for each, and the KDC may know only one of them.
type peerServices struct {
	tickets *kerberos.OwnTickets

	mu     sync.Mutex
	byPeer map[zab.ServerID][]string
	pruned map[string]bool // not requested again until a dial needs them
}

// set replaces the principals, and reports whether this is the first call.
func (s *peerServices) set(byPeer map[zab.ServerID][]string) (first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first = s.byPeer == nil
	s.byPeer, s.pruned = byPeer, nil
	s.request()
	return first
}

// request requires that the caller holds mu.
func (s *peerServices) request() {
	var all []string
	for _, services := range s.byPeer {
		all = append(all, services...)
	}
	s.tickets.Want(slices.DeleteFunc(all, func(service string) bool { return s.pruned[service] }))
}

func (s *peerServices) ticket(ctx context.Context, service string) (kerberos.Ticket, error) {
	s.mu.Lock()
	if s.pruned[service] {
		delete(s.pruned, service)
		s.request()
	}
	s.mu.Unlock()
	return s.tickets.Get(ctx, service)
}

func (s *peerServices) refused(server zab.ServerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, service := range s.byPeer[server] {
		s.tickets.Refused(service)
	}
}

// prune stops requesting a peer's principal that has no ticket while its other one has.
func (s *peerServices) prune(ctx context.Context) {
	lacksTicket := func(service string) bool {
		brief, cancel := context.WithTimeout(ctx, renewInterval)
		defer cancel()
		_, err := s.tickets.Get(brief, service)
		return err != nil
	}
	s.mu.Lock()
	byPeer := s.byPeer
	s.mu.Unlock()

	pruned := map[string]bool{}
	for _, services := range byPeer {
		if len(services) != 2 {
			continue
		}
		if i := slices.IndexFunc(services, lacksTicket); i >= 0 && !lacksTicket(services[1-i]) {
			pruned[services[i]] = true
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.pruned = pruned
	s.request()
}
