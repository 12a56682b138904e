package opscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/opscmd/doctor"
	"quoll/config"
	"quoll/transport/client"
	"quoll/transport/fourletter"
	"quoll/zab/membership"
)

// contact is a server that the user has named. Only it gets a session and the --auth credentials.
// The addresses that it reports get nothing but four-letter words, under the same TLS settings.
type contact struct {
	address string
	tls     bool
	ask     func(server, word string) (string, error)
}

// members is the membership with its version, which makes a change fail if another one came first.
type members struct {
	list       []member
	version    int64
	clientPort string // for server lines without one; empty if unknown
	self       string // the contact's ID, if it is a member
	outsider   string // the contact's address, if it is not a member
}

var (
	defaultClientPort = strings.TrimPrefix(config.DefaultClientAddress, ":")

	errStandalone = errors.New("this server is standalone; to make it an ensemble that can grow, add standaloneEnabled=false and its own server.N line to zoo.cfg")
	errNoConf     = errors.New("conf did not return the membership")
)

// discover returns the members of k's ensemble and where to reach them. It reads the membership
// through s or, if s is nil, from conf.
func (k *contact) discover(ctx context.Context, s *client.Client) (*members, error) {
	text, err := k.ask(k.address, "conf")
	conf := doctor.ParseSettings(text)
	self := func(m member) bool { return m.Number == conf["serverId"] }
	switch {
	case s != nil:
		data, _, readErr := s.Data(ctx, cli.ConfigPath)
		text = string(data)
		if readErr != nil {
			return nil, readErr
		}
		if conf["serverId"] == "" { // a session ID starts with the low byte of its server's ID
			self = func(m member) bool {
				id, _ := strconv.ParseUint(m.Number, 10, 63)
				return id&0xff == uint64(s.SessionID())>>56
			}
		}
	case err != nil || !strings.Contains(text, "\nserver."):
		return nil, errNoConf
	}
	all, err := parseMembers(text)
	if err == nil {
		k.locate(all, slices.IndexFunc(all.list, self), conf)
	}
	return all, err
}

func parseMembers(text string) (*members, error) {
	all := &members{version: -1}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if version, ok := strings.CutPrefix(line, "version="); ok {
			all.version, _ = strconv.ParseInt(version, 16, 64)
		}
		if rest, ok := strings.CutPrefix(printable(line), "server."); ok {
			number, value, _ := strings.Cut(rest, "=")
			address, clients, _ := strings.Cut(value, ";") // an embedded server may publish :2181
			spec, err := membership.ParseAddress(address)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", cli.ConfigPath, err)
			}
			spec.ClientAddress = clients
			all.list = append(all.list, memberOf(number, spec.Server()))
		}
	}
	if len(all.list) == 0 {
		return nil, errStandalone
	}
	return all, nil
}

// locate finds each member's client address. A server line may omit the client port, and never has
// a separate TLS port; then the member is assumed to use the same port as k, unless that address is
// also another member's. self is the index of k in the list, or -1.
func (k *contact) locate(all *members, self int, conf map[string]string) {
	var ownHost, ownPort string
	if self >= 0 {
		all.self = all.list[self].Number
		ownHost, ownPort = k.endpoint(&all.list[self])
	}
	shared := k.listeningPort(ownHost, ownPort, conf)
	all.clientPort = cmp.Or(validPort(conf["clientPort"]), ownPort, shared)
	linesApply := !k.tls || ownPort == shared || conf["clientPort"] == "-1"

	users, assumed := map[string]int{}, make([]bool, len(all.list))
	for i := range all.list {
		m := &all.list[i]
		host, port := k.endpoint(m)
		assumed[i] = port == "" || !linesApply
		if assumed[i] {
			port = shared
		}
		if host != "" && port != "" {
			m.at = net.JoinHostPort(host, port)
			users[m.at]++
		}
		m.Clients = cmp.Or(m.Clients, all.clientPort)
	}
	for i := range all.list {
		m := &all.list[i]
		if assumed[i] && users[m.at] > 1 {
			m.at = ""
		}
		// The member's own address is preferable, because k.address may be a load balancer.
		if i == self && m.at != k.address && (m.at == "" || !k.responds(m.at)) {
			m.at = k.address
		}
	}
	if self < 0 && !slices.ContainsFunc(all.list, func(m member) bool { return m.at == k.address }) {
		all.outsider = k.address
	}
}

// adopt locates the member that another contact has identified as itself. The peer addresses must
// match, because that contact may belong to another ensemble.
func (all *members) adopt(theirs *members) {
	m, _ := all.number(theirs.self)
	if found, _ := theirs.number(theirs.self); m != nil && m.at == "" && m.Address == found.Address {
		m.at, m.Clients = found.at, found.Clients
	}
}

// listeningPort returns the port on which k accepts connections like ours, or "" if it is unknown.
// Behind a tunnel or a load balancer it differs from the port in k.address. host and port are from
// k's server line.
func (k *contact) listeningPort(host, port string, conf map[string]string) string {
	_, given, _ := net.SplitHostPort(k.address)
	plain, secure := validPort(conf["clientPort"]), validPort(conf["secureClientPort"])
	switch {
	case k.tls && secure != "" && given != plain:
		return secure
	case plain != "":
		return plain
	case port != "" && !k.tls:
		return port
	case host == "", given == port, given == defaultClientPort, k.responds(net.JoinHostPort(host, given)):
		return given
	case k.responds(net.JoinHostPort(host, cmp.Or(port, defaultClientPort))):
		return cmp.Or(port, defaultClientPort)
	}
	return ""
}

// endpoint returns the client host and port in a server line. Either is empty if it is unknown.
func (k *contact) endpoint(m *member) (host, port string) {
	host, port, err := net.SplitHostPort(m.Clients)
	if err != nil {
		host, port = "", m.Clients
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		spec, _ := config.ParseServerAddress(m.Address) // validated by parseMembers
		host = spec.Host
	}
	switch given, _, _ := net.SplitHostPort(k.address); {
	case net.ParseIP(host).IsUnspecified():
		host = ""
	case isLoopback(host) && !isLoopback(given): // the server means its machine, not ours
		host = given
	}
	return host, validPort(port)
}

func (k *contact) responds(server string) bool {
	response, err := k.ask(server, "srvr")
	return err == nil && fourletter.ReadSrvr(response).Mode != ""
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// validPort returns text if it is a port number, and "" otherwise.
func validPort(text string) string {
	if n, err := strconv.ParseUint(text, 10, 16); err != nil || n == 0 {
		return ""
	}
	return text
}

// unlocated explains why m was not queried.
func (m *member) unlocated() string {
	return fmt.Sprintf("server %s (%s) could not be located: the membership does not show its address for these clients", m.Number, m.Address)
}
