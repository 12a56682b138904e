//go:build linux

package main

import (
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// domain is the first of the two search domains, and the one that has the servers.
const domain = "zk.test"

func shortName(server int) string { return fmt.Sprint("s", server+1) }

// nameServer is the mock name server of a trial.
type nameServer struct {
	mode atomic.Value // a value of the dimension "names"
}

func (n *nameServer) start(servers int) error {
	socket, err := net.ListenPacket("udp", address(controller)+":53")
	if err != nil {
		return err
	}
	hosts := map[string]netip.Addr{}
	for i := range servers {
		hosts[shortName(i)+"."+domain+"."] = netip.MustParseAddr(address(i))
	}
	go n.serve(socket, hosts)
	return nil
}

func (n *nameServer) serve(socket net.PacketConn, hosts map[string]netip.Addr) {
	for b := make([]byte, 1500); ; {
		size, from, err := socket.ReadFrom(b)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		mode := n.mode.Load()
		if mode == "silent" || m.Unpack(b[:size]) != nil || len(m.Questions) != 1 {
			continue
		}
		m.Response = true
		m.Authoritative = true
		m.RecursionAvailable = true
		q := m.Questions[0]
		host, known := hosts[q.Name.String()]
		switch {
		case mode == "fail":
			m.RCode = dnsmessage.RCodeServerFailure
		case !known:
			m.RCode = dnsmessage.RCodeNameError
		case q.Type == dnsmessage.TypeA:
			header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: 5}
			m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: host.As4()}}}
		}
		var delay time.Duration
		if mode == "slow" {
			delay = 2 * time.Second
		}
		if response, failed := m.Pack(); failed == nil {
			time.AfterFunc(delay, func() { _, _ = socket.WriteTo(response, from) })
		}
	}
}
