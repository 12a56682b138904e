package config

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"quoll/zab"
	"quoll/zab/membership"
)

// ServerSpec is one server.N line: an ensemble member and its addresses.
type ServerSpec struct {
	ID           zab.ServerID
	Host         string // name or address, without brackets; resolved on every dial
	LinkPort     int    // the first port on the line (the quorum port), used by Zab
	ElectionPort int    // the second port; must differ from LinkPort
	Observer     bool   // replicates and serves clients, but never votes

	// ClientAddress is the host:port after the semicolon. If the line has none, it is empty and
	// /zookeeper/config omits it.
	ClientAddress string
	// SecureClientAddress is the host:port after the second semicolon, for TLS clients.
	// /zookeeper/config omits it, because ZooKeeper 3.9 clients could not parse it.
	SecureClientAddress string
}

// LinkAddress returns the host:port of Zab connections.
func (s ServerSpec) LinkAddress() string { return joinHostPort(s.Host, s.LinkPort) }

// ElectionAddress returns the host:port of election connections.
func (s ServerSpec) ElectionAddress() string { return joinHostPort(s.Host, s.ElectionPort) }

// String formats s as the value of a server.N line, in the form that ZooKeeper's parsers require.
func (s ServerSpec) String() string {
	role := "participant"
	if s.Observer {
		role = "observer"
	}
	text := s.LinkAddress() + ":" + strconv.Itoa(s.ElectionPort) + ":" + role
	if s.ClientAddress != "" {
		text += ";" + s.ClientAddress
	}
	return text
}

func joinHostPort(host string, port int) string {
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// Standalone reports whether the server runs on its own rather than as an ensemble member.
func (c *Config) Standalone() bool { return len(c.Servers) == 0 }

// Self returns this server's entry in Servers, or false if there is none, as on a standalone
// server.
func (c *Config) Self() (ServerSpec, bool) {
	i := slices.IndexFunc(c.Servers, func(s ServerSpec) bool { return s.ID == c.MyID })
	if i < 0 {
		return ServerSpec{}, false
	}
	return c.Servers[i], true
}

// ListenAddresses returns the addresses that this server binds for Zab and for elections. Both are
// empty on a standalone server.
func (c *Config) ListenAddresses() (link, election string) {
	self, ok := c.Self()
	if !ok {
		return "", ""
	}
	if c.ListenOnAllIPs {
		self.Host = ""
	}
	return self.LinkAddress(), self.ElectionAddress()
}

// ObserverAddress returns the address at which s accepts observers, or "" if it accepts none.
func (c *Config) ObserverAddress(s ServerSpec) string {
	if c.ObserverMasterPort == 0 || s.Observer {
		return ""
	}
	return joinHostPort(s.Host, c.ObserverMasterPort)
}

// ListenForObservers returns the address that this server binds for observers, or "" if there is
// none. Only voters relay to observers, so an observer binds nothing.
func (c *Config) ListenForObservers() string {
	self, ok := c.Self()
	if !ok {
		return ""
	}
	if c.ListenOnAllIPs {
		self.Host = ""
	}
	return c.ObserverAddress(self)
}

// Ensemble returns the membership. A standalone server is an ensemble of one.
func (c *Config) Ensemble() (*zab.Ensemble, error) {
	if c.Standalone() {
		return zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{cmp.Or(c.MyID, 1)}})
	}
	e := zab.EnsembleConfig{Groups: c.Groups, Weights: c.Weights}
	for _, s := range c.Servers {
		if s.Observer {
			e.Observers = append(e.Observers, s.ID)
		} else {
			e.Voters = append(e.Voters, s.ID)
		}
	}
	return zab.NewEnsemble(e)
}

// Membership returns the server list in the form that the log stores and the core uses.
func (c *Config) Membership() *membership.List {
	if c.Standalone() {
		return &membership.List{Alone: c.MyID}
	}
	l := &membership.List{Groups: c.Groups, Weights: c.Weights}
	for i := range c.Servers {
		l.Servers = append(l.Servers, membership.Line(c.Servers[i]).Server())
	}
	l.Sort()
	return l
}

// ConfigText returns the data of /zookeeper/config: the server, group and weight lines, and a
// version. The version is 0 until the ensemble has logged its membership. As in ZooKeeper, the data
// is empty on a standalone server.
func (c *Config) ConfigText() string {
	if c.Standalone() {
		return ""
	}
	var b strings.Builder
	servers := slices.SortedFunc(slices.Values(c.Servers), func(a, b ServerSpec) int {
		return cmp.Compare(a.ID, b.ID)
	})
	for _, s := range servers {
		b.WriteString("server." + s.ID.String() + "=" + s.String() + "\n")
	}
	if len(c.Groups) > 0 {
		c.writeGroups(&b, servers)
	}
	b.WriteString("version=0")
	return b.String()
}

// writeGroups writes the group lines in numeric order, followed by every voter's weight.
func (c *Config) writeGroups(b *strings.Builder, servers []ServerSpec) {
	ids := make([]int, 0, len(c.Groups))
	for id := range c.Groups {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	for _, id := range ids {
		members := make([]string, 0, len(c.Groups[id]))
		for _, m := range slices.Sorted(slices.Values(c.Groups[id])) {
			members = append(members, m.String())
		}
		b.WriteString("group." + strconv.Itoa(id) + "=" + strings.Join(members, ":") + "\n")
	}
	for _, s := range servers {
		weight, given := c.Weights[s.ID]
		if s.Observer {
			continue
		}
		if !given {
			weight = 1
		}
		b.WriteString("weight." + s.ID.String() + "=" + strconv.Itoa(weight) + "\n")
	}
}
