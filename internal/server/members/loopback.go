package members

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"

	"quoll/config"
	"quoll/transport/peers"
)

// WarnOfLoopback logs a warning and returns true if the peer ports are bound to a loopback address
// while another member's address is not one. That is no error, since a local proxy may forward to
// them. An error means that failed lookups leave the result open.
func WarnOfLoopback(
	ctx context.Context, cfg *config.Config, bound net.Addr,
	lookup func(ctx context.Context, host string) ([]string, error), logger *slog.Logger,
) (bool, error) {
	own, ok := bound.(*net.TCPAddr)
	if !ok || !own.IP.IsLoopback() {
		return false, nil
	}

	var failures []error
	for _, s := range cfg.Servers {
		if s.ID == cfg.MyID {
			continue
		}
		addresses, err := lookup(ctx, s.Host)
		if err == nil && !slices.ContainsFunc(addresses, reachesLoopback) {
			logger.Warn("the peer ports listen only on loopback, where members on other hosts cannot reach them",
				"address", own.IP.String(), "member", s.Host, "advice", peers.LoopbackRemedy)
			return true, nil
		}
		failures = append(failures, err)
	}
	return false, errors.Join(failures...)
}

func reachesLoopback(address string) bool {
	ip := net.ParseIP(address)
	return ip.IsLoopback() || ip.IsUnspecified()
}
