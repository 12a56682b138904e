package ops

import (
	"context"
	"errors"
	"net"
	"strconv"

	"quoll/transport/admin"
	"quoll/transport/words"
)

// maxResponseBytes exceeds the size of any response to srvr, and to diag from an ensemble of 255.
const maxResponseBytes = 1 << 20

// Ask implements admin.Neighbour.
func (s *Service) Ask(ctx context.Context, m *admin.MemberStatus) (string, error) {
	return s.ask(ctx, m, admin.Srvr)
}

// AskDiag implements admin.Inquirer.
func (s *Service) AskDiag(ctx context.Context, m *admin.MemberStatus) (string, error) {
	return s.ask(ctx, m, admin.Diag)
}

func (s *Service) ask(ctx context.Context, m *admin.MemberStatus, word admin.Word) (string, error) {
	address, guessed := s.clientAddressOf(m)
	conn, err := s.cfg.Network.Dial(ctx, address)
	if err == nil && guessed && hostOf(conn.LocalAddr()) == hostOf(conn.RemoteAddr()) { // this server would ask itself
		conn.Close()
		return "", admin.ErrNoClientPort
	}
	if err == nil && s.needsTLS(address) {
		conn, err = s.auth.TLS.Clients.Connect(ctx, conn, address)
	}
	if err != nil {
		return "", err
	}
	defer conn.Close()
	response, err := words.Ask(ctx, conn, string(word), maxResponseBytes)
	if _, silent := errors.AsType[*words.NoResponseError](err); silent {
		return "", errors.New("the server closed the connection without responding")
	}
	return response, err
}

// needsTLS reports whether a member's client address is a TLS port. Server lines normally name
// plaintext ports, but in an ensemble that has none they can only name TLS ports.
func (s *Service) needsTLS(address string) bool {
	self, _ := s.cfg.Self()
	_, port, _ := net.SplitHostPort(address)
	return s.ports.Plain == nil && (self.ClientAddress != "" || port == strconv.Itoa(portOf(s.ports.Secure)))
}

func hostOf(a net.Addr) string {
	host, _, _ := net.SplitHostPort(a.String())
	return host
}

// clientAddressOf returns a member's client address. Old-style server lines omit it; then it
// guesses that the member uses the same port as this server.
func (s *Service) clientAddressOf(m *admin.MemberStatus) (address string, guessed bool) {
	host, port, err := net.SplitHostPort(m.ClientAddress)
	if err != nil {
		own := s.ports.Plain
		if own == nil {
			own = s.ports.Secure
		}
		host = ""
		port = strconv.Itoa(portOf(own))
		guessed = true
	}
	if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
		host, _, _ = net.SplitHostPort(m.QuorumAddress)
	}
	return net.JoinHostPort(host, port), guessed
}
