package opscmd

import (
	"cmp"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/cmd/internal/opscmd/doctor"
)

// The contact is server 1 in each case.
func TestLocate(t *testing.T) {
	const bare, stated = "a:1:2 b:1:2", "a:1:2;0.0.0.0:2181 b:1:2;0.0.0.0:2182"
	for name, c := range map[string]struct {
		lines, given, conf string
		tls                bool
		up                 string // the addresses that respond
		want, port         string // ? is a member that cannot be located
	}{
		"ports in the lines":      {lines: stated, given: "a:2181", want: "a:2181 b:2182", port: "2181"},
		"a separate client host":  {lines: "a:1:2;x:7 b:1:2;[::2]:8", given: "x:7", want: "x:7 [::2]:8", port: "7"},
		"the contact's port":      {lines: bare, given: "localhost:7", up: "a:7", want: "a:7 b:7", port: "7"},
		"a load balancer":         {lines: stated, given: "lb:80", up: "a:2181", want: "a:2181 b:2182", port: "2181"},
		"a tunnel, with conf":     {lines: bare, given: "localhost:9", conf: "clientPort=7", want: "localhost:9 b:7", port: "7"},
		"a tunnel to the default": {lines: bare, given: "localhost:9", up: "a:2181", want: "a:2181 b:2181", port: "2181"},
		"a tunnel to nowhere":     {lines: bare, given: "localhost:9", want: "localhost:9 ?"},
		"one host without ports":  {lines: "a:1:2 a:3:4 a:5:6;8", given: "a:7", up: "a:7", want: "a:7 ? a:8", port: "7"},
		"wildcards":               {lines: "0.0.0.0:1:2 b:1:2 0.0.0.0:3:4", given: "a:7", want: "a:7 b:7 ?", port: "7"},
		"another host's loopback": {lines: "127.0.0.1:1:2;7 localhost:3:4;8", given: "a:7", want: "a:7 a:8", port: "7"},
		"TLS next to plaintext":   {lines: stated, given: "a:7", tls: true, up: "a:7", want: "a:7 b:7", port: "2181"},
		"TLS on the lines' ports": {lines: stated, given: "a:2181", tls: true, want: "a:2181 b:2182", port: "2181"},
		"TLS only, with conf":     {lines: "a:1:2 a:3:4;8", given: "a:7", tls: true, conf: "clientPort=-1\nsecureClientPort=7", want: "a:7 a:8", port: "7"},
		"TLS through a tunnel":    {lines: bare, given: "a:9", tls: true, conf: "clientPort=6\nsecureClientPort=7", want: "a:9 b:7", port: "6"},
		"TLS ports on one host":   {lines: "a:1:2;5 a:3:4;6", given: "a:7", tls: true, up: "a:7", want: "a:7 ?", port: "5"},
	} {
		t.Run(name, func(t *testing.T) {
			var text strings.Builder
			for i, line := range strings.Fields(c.lines) {
				text.WriteString("server." + string(rune('1'+i)) + "=" + line + "\n")
			}
			all, err := parseMembers(text.String())
			require.NoError(t, err)
			k := contact{address: c.given, tls: c.tls, ask: func(server, _ string) (string, error) {
				if slices.Contains(strings.Fields(c.up), server) {
					return follower, nil
				}
				return "", io.EOF
			}}
			k.locate(all, 0, doctor.ParseSettings(c.conf))
			var got []string
			for _, m := range all.list {
				got = append(got, cmp.Or(m.at, "?"))
			}
			require.Equal(t, []string{c.want, c.port}, []string{strings.Join(got, " "), all.clientPort})
		})
	}
}

// With the default whitelist, one address leads to all members. Only that address gets the password.
func TestDiscovery(t *testing.T) {
	configs := ensembleOnLoopback(t, 3, 3)
	for i := range configs {
		configs[i].RequireAuth = []string{"digest"}
	}
	clitest.RunQuorum(t, configs[:2])
	given, dead := configs[0].ClientAddress, configs[2].ClientAddress
	const auth = "--auth=digest:user:secret"

	r := clitest.Invoke(t, "", "doctor", given, auth, "--timeout=30s")
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Contains(t, r.Out, dead+": cannot be reached: connection refused")

	r = clitest.Invoke(t, "", "status", given, auth, "--timeout=30s")
	require.Zero(t, r.Code, "the server that was named is serving")
	require.Contains(t, r.Err, "2 of 3 servers are serving")

	r = clitest.Invoke(t, "", "status", given, "--timeout=30s")
	require.Zero(t, r.Code)
	require.Regexp(t, "cannot read the list of members .* pass --auth", r.Err)
	require.Empty(t, clitest.Invoke(t, "", "status", given, "--no-discover").Err)

	impostor, err := net.Listen("tcp", dead)
	require.NoError(t, err)
	var listening sync.WaitGroup
	var received []string
	listening.Go(func() {
		for conn, fault := impostor.Accept(); fault == nil; conn, fault = impostor.Accept() {
			b := make([]byte, 1024)
			n, _ := conn.Read(b)
			received = append(received, string(b[:n]))
			_, _ = conn.Write([]byte("\x1b[2J"))
			conn.Close()
		}
	})
	for _, command := range [][]string{{"status"}, {"top", "--every=100ms"}, {"member"}} {
		r = clitest.Invoke(t, "", append(command, "--server="+given, auth, "--timeout=30s")...)
		require.Contains(t, r.Out, configs[1].ClientAddress, command)
		require.Contains(t, r.Err, dead+": ", command)
		require.NotContains(t, r.Out+r.Err, "\x1b", command)
	}
	require.NoError(t, impostor.Close())
	listening.Wait()
	require.Equal(t, []string{"srvr"}, slices.Compact(received))
}

// Members on one host whose lines have no client port are named rather than guessed.
func TestUnlocatedMembers(t *testing.T) {
	configs := clitest.Ensemble(t, 3, t.TempDir())
	given := clitest.RunQuorum(t, configs[:2])[1].ClientAddr()
	for _, command := range []string{"status", "member", "doctor"} {
		r := clitest.Invoke(t, "", command, "--server="+given, "--timeout=30s")
		require.Regexp(t, `(?s)server 1 \S+ could not be located.*server 3 \S+ could not be located`, r.Err, command)
		require.NotContains(t, r.Err, "server 2", command)
		require.Equal(t, command == "doctor", r.Code != 0, command)
	}
	idle := wordServer(t, "This ZooKeeper instance is not currently serving requests\n")
	require.Contains(t, clitest.Invoke(t, "", "status", idle).Err, "is not serving clients, so it cannot name the other members")
}

// Such members are located once the user names them, whichever of them gets the session.
func TestNamedMembersAreLocated(t *testing.T) {
	configs := clitest.Ensemble(t, 3, t.TempDir())
	for i := range configs {
		configs[i].SuperDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
	}
	addresses := make([]string, len(configs))
	for i, server := range clitest.RunServers(t, configs) {
		addresses[i] = server.ClientAddr()
	}
	const lead = "member lead 1 --auth=digest:super:test"
	s := &clitest.Shell{T: t, Server: addresses[1]}
	require.Contains(t, s.Run(lead).Err, listAll)

	s.Server = strings.Join(addresses, ",")
	require.Regexp(t, "(?s)"+strings.Join(addresses, ".*"), s.Must("member list"))
	require.Regexp(t, addresses[0]+" +leader", s.Must(lead))
}

func TestAdoptIgnoresStrangers(t *testing.T) {
	all := members{list: []member{{Number: "1", Address: "a:1:2"}}}
	all.adopt(&members{self: "1", list: []member{{Number: "1", Address: "a:3:4", at: "a:7"}}})
	all.adopt(&members{list: []member{{Number: "1", Address: "a:1:2", at: "a:7"}}})
	require.Empty(t, all.list[0].at)
}
