package membership

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"quoll/zab"
)

// Line is a server.N line as an operator writes it, in zoo.cfg or in a reconfig request.
type Line struct {
	ID                  zab.ServerID // the N, which the parsers of the value leave zero
	Host                string       // without brackets
	LinkPort            int
	ElectionPort        int
	Observer            bool
	ClientAddress       string // host:port; may be empty
	SecureClientAddress string // host:port; may be empty
}

// Server returns the part of l that a List stores.
func (l Line) Server() Server {
	address := joinHostPort(l.Host, l.LinkPort) + ":" + strconv.Itoa(l.ElectionPort)
	return Server{ID: l.ID, Observer: l.Observer, Address: address, Client: l.ClientAddress}
}

// joinHostPort is net.JoinHostPort, which the core may not import.
func joinHostPort(host string, port int) string {
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return host + ":" + strconv.Itoa(port)
}

// specForm is the syntax of a server line, as shown to operators.
const specForm = "host:quorumPort:electionPort[:participant|:observer][;[clientHost:]clientPort]"

// emptyEnd matches trailing colons in an address or a client part.
var emptyEnd = regexp.MustCompile(`:[:\s]*([;|]|$)`)

// trimSeparators removes trailing separators. ZooKeeper ignores them, and templates leave them
// behind when a role or port is empty.
func trimSeparators(value string) string {
	return emptyEnd.ReplaceAllString(strings.TrimRight(value, "; \t"), "$1")
}

// ParseLine parses the value of a server line:
//
//	address ["|" address]... [";" [[host ":"] port] [";" [host ":"] port]]
//	address = host ":" port ":" port [":" ("participant" | "observer")]
//
// An IPv6 address is written in brackets. The part after the first semicolon is the client address,
// and the part after the second is the TLS client address. Only the first of several addresses is
// used, because each pair of servers has a single connection that is redialed when it breaks. The
// notes describe what was ignored.
func ParseLine(value string) (spec Line, notes []string, err error) {
	bare := trimSeparators(value)
	if bare != value {
		notes = append(notes, "a trailing separator is ignored")
	}
	parts := strings.Split(bare, ";")
	if len(parts) > 3 {
		return spec, nil, fmt.Errorf("%q has too many semicolons: write %s", value, specForm)
	}
	addresses := strings.Split(parts[0], "|")
	spec, err = ParseAddress(addresses[0])
	if err != nil {
		return spec, nil, err
	}
	for _, text := range addresses[1:] {
		var other Line
		other, err = ParseAddress(text)
		if err != nil {
			return spec, nil, err
		}
		if other.Observer != spec.Observer {
			return spec, nil, errors.New("the addresses of one server have different roles")
		}
	}
	if len(addresses) > 1 {
		notes = append(notes, "multiple addresses per server are not supported: only "+
			joinHostPort(spec.Host, spec.LinkPort)+" is used")
	}
	if len(parts) > 1 && (strings.TrimSpace(parts[1]) != "" || len(parts) == 2) {
		spec.ClientAddress, err = parseClientPart(parts[1])
		if err != nil {
			return spec, nil, err
		}
	}
	if len(parts) > 2 {
		spec.SecureClientAddress, err = parseClientPart(parts[2])
		if err != nil {
			return spec, nil, err
		}
	}
	return spec, notes, nil
}

// ParseAddress parses the host:port:port[:role] part of a server.N line.
func ParseAddress(text string) (Line, error) {
	host, fields, err := splitAddress(text)
	if err != nil {
		return Line{}, err
	}
	if host == "" || len(fields) < 2 || len(fields) > 3 {
		return Line{}, fmt.Errorf("%q is not %s", text, specForm)
	}
	spec := Line{Host: host}
	spec.LinkPort, err = ParsePort(fields[0])
	if err != nil {
		return Line{}, err
	}
	spec.ElectionPort, err = ParsePort(fields[1])
	if err != nil {
		return Line{}, err
	}
	if len(fields) == 3 {
		spec.Observer, err = ParseRole(fields[2])
	}
	return spec, err
}

// parseClientPart parses [host:]port. A missing host means all addresses, which /zookeeper/config
// shows as 0.0.0.0.
func parseClientPart(text string) (string, error) {
	host, port := "0.0.0.0", strings.TrimSpace(text)
	if strings.Contains(port, ":") {
		var fields []string
		var err error
		host, fields, err = splitAddress(port)
		if err != nil {
			return "", err
		}
		if host == "" || len(fields) != 1 {
			return "", fmt.Errorf("client address %q is not [host:]port", text)
		}
		port = fields[0]
	}
	n, err := ParsePort(port)
	if err != nil {
		return "", err
	}
	return joinHostPort(host, n), nil
}

// splitAddress splits host:field:field... at the colons outside the brackets of an IPv6 address,
// and strips the brackets.
func splitAddress(text string) (host string, fields []string, err error) {
	text = strings.TrimSpace(text)
	rest := text
	if strings.HasPrefix(text, "[") {
		end := strings.IndexByte(text, ']')
		if end < 0 || !strings.HasPrefix(text[end+1:], ":") {
			return "", nil, fmt.Errorf("%q: write an IPv6 address as [address]:port", text)
		}
		host, rest = text[1:end], text[end+1:]
	} else {
		host, rest, _ = strings.Cut(text, ":")
		rest = ":" + rest
	}
	if strings.ContainsAny(host, "[]% \t/,=") {
		return "", nil, fmt.Errorf("%q has an invalid host", text)
	}
	fields = strings.Split(rest[1:], ":")
	if len(fields) > 3 {
		return "", nil, fmt.Errorf("%q has too many colons: write %s, with an IPv6 address in brackets", text, specForm)
	}
	return host, fields, nil
}

// ParsePort parses a TCP port, which cannot be 0.
func ParsePort(text string) (int, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%q is not a port: 1..65535", text)
	}
	return int(n), nil
}

// ParseRole parses a role and reports whether it is observer.
func ParseRole(text string) (observer bool, err error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "participant":
		return false, nil
	case "observer":
		return true, nil
	default:
		return false, fmt.Errorf("%q is not a role: participant or observer", text)
	}
}

// IsObserver reports whether the value of a server line has the role observer. It does not check
// the addresses, because ZooKeeper accepts some that ParseLine does not.
func IsObserver(value string) bool {
	addresses, _, _ := strings.Cut(trimSeparators(value), ";")
	i := strings.LastIndexByte(addresses, ':')
	observer, _ := ParseRole(addresses[i+1:]) // a port, if the line has no role
	return observer && i >= 0
}
