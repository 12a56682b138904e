package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"quoll/internal/dns"
	"quoll/zab/membership"
)

// LookupFailure describes a failed host name lookup. It returns "" for any other error.
func LookupFailure(err error) string {
	switch e, ok := errors.AsType[*net.DNSError](err); {
	case !ok:
		return ""
	case e.IsNotFound:
		return fmt.Sprintf("unknown host %q", e.Name)
	case e.IsTimeout:
		return fmt.Sprintf("cannot resolve %q: DNS timed out", e.Name)
	default:
		return fmt.Sprintf("cannot resolve %q: %s", e.Name, e.Err)
	}
}

// AwaitLookup waits up to timeout for the lookup of a server's host name, so that a silent name server
// does not use up the timeout of the query that follows. That query reports any failure.
func (c *Console) AwaitLookup(server string, timeout time.Duration) {
	host, _, err := net.SplitHostPort(server)
	if err != nil || c.Network != nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.Ctx, timeout)
	defer cancel()
	_, _ = dns.Shared.LookupHost(ctx, host)
}

// WarnUnresolved warns of each server.N line whose host does not resolve. That is not an error: the
// name may not exist yet, or only the servers may know it.
func (c *Console) WarnUnresolved(lines []string) {
	ctx, cancel := context.WithTimeout(c.Ctx, time.Second)
	defer cancel()
	errs := make([]error, len(lines))
	var lookups sync.WaitGroup
	for i, line := range lines {
		_, value, _ := strings.Cut(line, "=")
		address, _, _ := strings.Cut(value, ";")
		if spec, err := membership.ParseAddress(strings.TrimSpace(address)); err == nil && c.Network == nil {
			lookups.Go(func() { _, errs[i] = dns.Shared.LookupHost(ctx, spec.Host) })
		}
	}
	lookups.Wait()
	for _, err := range errs {
		if why := LookupFailure(err); why != "" {
			fmt.Fprintf(c.Err, "warning: %s; check the spelling, and that all members can resolve it\n", why)
		}
	}
}
