package server

import (
	"errors"
	"fmt"
	"math/bits"
	"net"
	"syscall"
	"time"

	"quoll/config"
	"quoll/internal/members"
	"quoll/log/vfs"
	"quoll/transport"
)

// retryPause is the time between two attempts, as in ZooKeeper.
const retryPause = time.Second

// retry calls open until it succeeds, or fails for a reason that will not go away. Another process that is about to
// end may still use a port or the data directory, and the name of a new machine may not be known yet.
// Config.BindAttempts is the number of attempts.
func (s *Server) retry(open func() error) error {
	for attempt := 1; ; attempt++ {
		err := open()
		if err == nil || !retries(s.cfg.BindAttempts, err, attempt) {
			return err
		}
		if bits.OnesCount(uint(attempt)) == 1 { // less and less often, because it may take long
			s.logger.Warn("cannot start yet, trying again", "attempt", attempt, "err", err)
		}
		select {
		case <-time.After(retryPause):
		case <-s.ctx.Done():
			return errors.Join(err, s.Err())
		}
	}
}

// retries reports whether there is another attempt after err. attempts is Config.BindAttempts.
func retries(attempts int, err error, attempt int) bool {
	_, isName := errors.AsType[*net.DNSError](err)
	switch {
	case isName:
		return attempts <= 0 || attempt < attempts
	case errors.Is(err, syscall.EADDRINUSE), errors.Is(err, syscall.EADDRNOTAVAIL), errors.Is(err, vfs.ErrLocked):
		most := attempts
		if most == 0 {
			most = config.DefaultBindAttempts
		}
		return most < 0 || attempt < most
	}
	return false
}

// retryingNetwork tries again while a port is taken.
type retryingNetwork struct {
	transport.Network
	s     *Server
	ports *members.Ports
}

// Listen listens at addr. It tries again while the port is taken. It is called before the server runs.
func (n retryingNetwork) Listen(addr string) (l net.Listener, err error) {
	err = n.s.retry(func() (err error) {
		l, err = n.Network.Listen(addr)
		return err
	})
	if err != nil {
		return nil, err
	}
	return n.ports.Extend(addr, l), nil
}

// awaitAddresses waits until the ports between servers are free. The client port is opened afterwards, so clients do
// not wait at a server that cannot start yet.
func (s *Server) awaitAddresses() error {
	link, election := s.cfg.ListenAddresses()
	for _, addr := range []string{link, election, s.cfg.ListenForObservers()} {
		if addr == "" {
			continue
		}
		l, err := s.cfg.Network.Listen(addr)
		if err != nil {
			return fmt.Errorf("port %s between servers: %w: %s", addr, err, transport.ListenAdvice(err))
		}
		l.Close()
	}
	return nil
}
