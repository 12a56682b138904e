package server

import (
	"cmp"
	"errors"
	"fmt"
	"math/bits"
	"net"
	"syscall"
	"time"

	"quoll/config"
	"quoll/internal/server/members"
	"quoll/log/vfs"
	"quoll/transport"
)

// retryPause is the time between two attempts, as in ZooKeeper.
const retryPause = time.Second

// staleNameAttempts is how long a host name may resolve to another machine. DNS caches keep the old
// address of a restarted pod for a while, but the name may also be wrong.
const staleNameAttempts = 120

// inUseAttempts outlasts a planned stop, for scripts that start a server without waiting for the
// previous process to exit.
const inUseAttempts = config.DefaultBindAttempts + int(maxStopWait/retryPause)

// retry calls open until it succeeds or fails permanently, at most Config.BindAttempts times. A
// process that is exiting may still hold a port or the data directory, and a new host's name may
// not resolve yet. host is the one that open binds, if any.
func (s *Server) retry(host string, open func() error) error {
	for attempt := 1; ; attempt++ {
		err := open()
		if err == nil || !shouldRetry(s.cfg.BindAttempts, host, err, attempt) {
			return err
		}
		if bits.OnesCount(uint(attempt)) == 1 { // logs with exponential backoff
			s.logger.Warn("cannot start yet, trying again", "attempt", attempt, "err", err)
		}
		select {
		case <-time.After(retryPause): // try again
		case <-s.ctx.Done():
			return errors.Join(err, s.Err())
		}
	}
}

// shouldRetry reports whether to try again after err. attempts is Config.BindAttempts.
func shouldRetry(attempts int, host string, err error, attempt int) bool {
	_, isName := errors.AsType[*net.DNSError](err)
	switch {
	case isName:
		return attempts <= 0 || attempt < attempts
	case attempts == 0 && errors.Is(err, syscall.EADDRNOTAVAIL) && net.ParseIP(host) == nil:
		return attempt < staleNameAttempts
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return attempts < 0 || attempt < cmp.Or(attempts, config.DefaultBindAttempts)
	case errors.Is(err, syscall.EADDRINUSE), errors.Is(err, vfs.ErrLocked):
		return attempts < 0 || attempt < cmp.Or(attempts, inUseAttempts)
	}
	return false
}

// retryingNetwork retries while a port is in use.
type retryingNetwork struct {
	transport.Network
	s     *Server
	ports *members.Ports
}

// Listen binds addr, retrying while it is in use. It is called only during startup.
func (n retryingNetwork) Listen(addr string) (l net.Listener, err error) {
	host, _, _ := net.SplitHostPort(addr)
	err = n.s.retry(host, func() (err error) {
		if host != "" && net.ParseIP(host) == nil { // silent name servers take 10 s each to fail a lookup
			defer time.AfterFunc(retryPause, func() {
				n.s.logger.Warn("cannot start yet, waiting for DNS to resolve this server's host name", "host", host)
			}).Stop()
		}
		l, err = n.Network.Listen(addr)
		return err
	})
	if err != nil {
		return nil, err
	}
	return n.ports.Extend(addr, l), nil
}

// awaitAddresses waits until the peer ports are free. The client port is bound afterwards, so that
// clients do not queue at a server that cannot start yet.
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
