package server

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"strconv"

	"quoll/transport/admin"
)

// answerBytes is more than an answer to srvr has.
const answerBytes = 4 << 10

// Ask implements admin.Neighbour.
func (v source) Ask(ctx context.Context, m *admin.MemberStatus) (string, error) {
	s := v.s
	address, likeOwn := s.clientAddressOf(m)
	conn, err := s.plainNetwork.Dial(ctx, address)
	if err == nil && likeOwn && hostOf(conn.LocalAddr()) == hostOf(conn.RemoteAddr()) { // this server would ask itself
		conn.Close()
		return "", admin.ErrNoClientPort
	}
	if err == nil && likeOwn && s.ports.Plain == nil {
		conn, err = s.auth.TLS.Clients.Connect(ctx, conn, address)
	}
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err = io.WriteString(conn, string(admin.Srvr)); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(io.LimitReader(conn, answerBytes))
	if len(answer) == 0 {
		return "", cmp.Or(ctx.Err(), err, errors.New("it hung up"))
	}
	return string(answer), nil
}

func hostOf(a net.Addr) string {
	host, _, _ := net.SplitHostPort(a.String())
	return host
}

// clientAddressOf returns where a server takes clients. Old lists of servers do not say it: then the port is likely to be like that of
// this server.
func (s *Server) clientAddressOf(m *admin.MemberStatus) (address string, likeOwn bool) {
	host, port, err := net.SplitHostPort(m.ClientAddress)
	if err != nil {
		own := s.ports.Plain
		if own == nil {
			own = s.ports.Secure
		}
		host, port, likeOwn = "", strconv.Itoa(portOf(own)), true
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host, _, _ = net.SplitHostPort(m.QuorumAddress)
	}
	return net.JoinHostPort(host, port), likeOwn
}
