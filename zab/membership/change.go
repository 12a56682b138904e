package membership

import (
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"quoll/zab"
)

// Change is a client's reconfig request, in ZooKeeper's syntax. A nil field is absent. If Members
// is set, it replaces the whole list and the other fields are ignored. Otherwise the Leaving
// servers are removed first, and then the Joining servers are added.
type Change struct {
	Joining []byte // comma-separated: server.4=host:2888:3888:participant;2181, or 4=...
	Leaving []byte // comma-separated server IDs
	Members []byte // all server, group and weight lines, separated by commas or newlines
}

// Change returns the result of applying c to l, or an error that explains why c is invalid.
func (l *List) Change(c Change) (*List, error) {
	next := &List{HistoryID: l.HistoryID}
	var err error
	switch {
	case c.Members != nil:
		err = next.whole(string(c.Members))
	case len(l.Groups) > 0:
		err = errors.New("the ensemble uses groups, so it cannot be changed incrementally: specify the whole list, including the groups")
	default:
		next.Servers = slices.Clone(l.Servers)
		err = next.parts(string(c.Joining), string(c.Leaving))
	}
	if err == nil {
		err = next.distinct()
	}
	if err != nil {
		return nil, err
	}
	next.Sort()
	if _, err := next.Ensemble(); err != nil {
		return nil, err
	}
	if n := len(next.Append(nil)) + len(l.Append(nil)); n > MaxText {
		return nil, fmt.Errorf("the list is too long: %d bytes together with the list that it replaces; the limit is %d", n, MaxText)
	}
	return next, nil
}

// whole parses a complete server list.
func (l *List) whole(text string) error {
	for line := range entries(strings.ReplaceAll(text, "\n", ",")) {
		key, value, _ := strings.Cut(line, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		number, isServer := strings.CutPrefix(key, "server.")
		var err error
		switch {
		case isServer:
			n := len(l.Servers)
			err = l.join(number, value)
			if err == nil && len(l.Servers) == n {
				err = errors.New("duplicate line for this server")
			}
		case strings.HasPrefix(key, "group."), strings.HasPrefix(key, "weight."):
			err = l.line(key + "=" + value)
		case key == "version": // accepted, so that the contents of /zookeeper/config can be reused
		default:
			err = errors.New("expected a server, group or weight line")
		}
		if err != nil {
			return fmt.Errorf("%q: %w", line, err)
		}
	}
	return nil
}

// parts applies an incremental change. A joining server that is already listed gets the new line.
func (l *List) parts(joining, leaving string) error {
	for number := range entries(leaving) {
		var id zab.ServerID
		if err := parseID(number, &id); err != nil {
			return fmt.Errorf("%q is not a valid ID for a leaving server", number)
		}
		l.Servers = slices.DeleteFunc(l.Servers, func(s Server) bool { return s.ID == id })
	}
	for entry := range entries(joining) {
		key, value, _ := strings.Cut(entry, "=")
		number := strings.TrimPrefix(strings.TrimSpace(key), "server.")
		err := l.join(number, value)
		if last := len(l.Servers) - 1; err == nil && l.Servers[last].Client+l.Servers[last].Secure == "" {
			err = errors.New("missing client port after a semicolon")
		}
		if err != nil {
			return fmt.Errorf("%q: %w", entry, err)
		}
	}
	return nil
}

// entries yields the comma-separated parts of text, skipping blank ones.
func entries(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for part := range strings.SplitSeq(text, ",") {
			part = strings.TrimSpace(part)
			if part != "" && !yield(part) {
				return
			}
		}
	}
}

// join appends a server to l, replacing any server with the same ID.
func (l *List) join(number, spec string) error {
	var id zab.ServerID
	if err := parseID(number, &id); err != nil {
		return fmt.Errorf("%q is not a valid server ID", number)
	}
	s, err := ParseJoining(spec)
	if err != nil {
		return err
	}
	s.ID = id
	l.Servers = append(slices.DeleteFunc(l.Servers, func(o Server) bool { return o.ID == id }), s)
	return nil
}

// ParseJoining parses the value of a server line in a reconfig request. Beyond ParseLine, it
// rejects what a List cannot store.
func ParseJoining(value string) (Server, error) {
	line, _, err := ParseLine(value)
	s := line.Server()
	s.Secure = line.SecureClientAddress
	switch {
	case err != nil:
	case strings.Contains(value, "|"):
		err = errors.New("several addresses for one server are not supported: give only one")
	case !hasHost(joinHostPort(line.Host, line.LinkPort)), s.Client != "" && !hasHost(s.Client),
		s.Secure != "" && !hasHost(s.Secure):
		err = fmt.Errorf("%q has an invalid host: write %s", value, specForm)
	case line.LinkPort == line.ElectionPort:
		err = fmt.Errorf("%q uses the same port for quorum and election traffic", value)
	}
	return s, err
}

// hasHost reports whether host:port starts with a host name or an IP address.
func hasHost(address string) bool {
	text := address[:strings.LastIndexByte(address, ':')]
	if inside, ok := strings.CutPrefix(text, "["); ok {
		a, err := netip.ParseAddr(strings.TrimSuffix(inside, "]"))
		return err == nil && a.Is6() && strings.HasSuffix(text, "]")
	}
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r == 0x7f || strings.ContainsRune(`:;|,=#[]%/\"`, r) })
}

func isLoopback(address string) bool {
	a, err := netip.ParseAddrPort(address)
	return (err == nil && a.Addr().IsLoopback()) || strings.HasPrefix(address, "localhost:")
}

// distinct returns an error if two servers listen on the same address. Loopback client addresses
// may repeat, because each machine has its own.
func (l *List) distinct() error {
	taken := map[string]zab.ServerID{}
	for i := range l.Servers {
		s := &l.Servers[i]
		election := strings.LastIndexByte(s.Address, ':')
		link := strings.LastIndexByte(s.Address[:election], ':')
		host := s.Address[:link]
		addresses := []string{s.Address[:election], host + s.Address[election:]}
		addresses = append(addresses, slices.DeleteFunc([]string{s.Client, s.Secure}, isLoopback)...)
		for _, a := range addresses {
			if other, again := taken[a]; again && !strings.HasPrefix(a, "0.0.0.0:") && !strings.HasPrefix(a, "[::]:") {
				return fmt.Errorf("servers %v and %v have the same address %s", other, s.ID, a)
			}
			if a != "" {
				taken[a] = s.ID
			}
		}
	}
	return nil
}
