package opscmd

import (
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
)

// ensembleOnLoopback describes servers of which the first voters found the ensemble and the others may join it.
func ensembleOnLoopback(t *testing.T, servers, voters int) []quoll.Config {
	specs := clitest.Ensemble(t, 2*servers, "")[0].Servers // the second half gives the ports for clients
	for i := range servers {
		specs[i].ClientAddress = net.JoinHostPort(specs[i].Host, strconv.Itoa(specs[servers+i].LinkPort))
	}
	configs := make([]quoll.Config, servers)
	for i := range configs {
		configs[i] = quoll.Config{
			DataDir: t.TempDir(), MyID: specs[i].ID, ClientAddress: specs[i].ClientAddress, TickTime: time.Second, NoSync: true,
			ReconfigEnabled: true, SuperDigest: "super:D/InIHSb7yEEbrWz8b9l71RjZJU=", Servers: specs[:max(voters, i+1)],
		}
	}
	return configs
}

// An operator looks at an ensemble, puts a new server in the place of one that is dead, and changes roles.
func TestMember(t *testing.T) {
	configs := ensembleOnLoopback(t, 4, 3)
	var servers []*quoll.Server
	for i := range 3 {
		servers = append(servers, clitest.RunServer(t, configs[i]))
	}
	for _, s := range servers {
		require.NoError(t, s.AwaitServing(t.Context()))
	}
	s := &clitest.Shell{T: t, Server: configs[0].ClientAddress + "," + configs[1].ClientAddress}
	line := func(i int) string {
		spec := configs[i].Servers[i]
		return fmt.Sprintf("%d=%s:%d:%d;%s", spec.ID, spec.Host, spec.LinkPort, spec.ElectionPort, spec.ClientAddress)
	}
	roles := func() (text string) {
		var all []member
		require.NoError(t, json.Unmarshal([]byte(s.Must("member list -o json")), &all))
		for _, m := range all {
			text += m.Number + " " + m.Role + " " + m.State + "\n"
		}
		return strings.ReplaceAll(text, "leader", "follower") // whoever leads
	}
	const super = " --auth=digest:super:test"
	require.Equal(t, "1 participant follower\n2 participant follower\n3 participant follower\n", roles())

	r := s.Run("member remove 3")
	require.Contains(t, r.Err, "Authenticate as the superuser")
	r = s.Run("member add --wait=300ms " + line(3) + super)
	require.Contains(t, r.Err, "It remains an observer")
	require.Equal(t, "1 participant follower\n2 participant follower\n3 participant follower\n4 observer does not serve\n", roles())
	require.Contains(t, s.Run("member add "+line(3)+super).Err, "server 4 is already a member")
	s.Must("member remove 4" + super)

	require.NoError(t, servers[2].Shutdown(t.Context()))
	require.Eventually(t, func() bool { // server 3 may have been the leader
		return strings.Contains(s.Run("member lead 3"+super).Err, "server 3 is not serving clients, so the transfer was not started")
	}, 30*time.Second, 50*time.Millisecond)
	clitest.RunServer(t, configs[3])
	out := s.Must("member add --replace=3 " + line(3) + super)
	require.Contains(t, out, "SERVER")
	require.Equal(t, "1 participant follower\n2 participant follower\n4 participant follower\n", roles())

	s.Must("member demote 4" + super)
	require.Eventually(t, func() bool { return roles() == "1 participant follower\n2 participant follower\n4 observer observer\n" }, 10*time.Second, 50*time.Millisecond)
	require.Contains(t, s.Run("member lead 4"+super).Err, "is an observer and cannot lead")
	require.Contains(t, s.Run("member lead 1").Err, "Authenticate as the superuser")
	s.Must("member promote 4" + super)
	require.Contains(t, s.Run("member promote 4"+super).Err, "server 4 is already a participant")
	require.Contains(t, s.Run("member remove 9"+super).Err, "server 9 is not a member")
}

// What cannot be meant is refused before a server is asked.
func TestMemberUsage(t *testing.T) {
	for line, want := range map[string]string{
		"list 4":                  "did you mean member add 4",
		"add":                     "expected at least one server",
		"add zoo4:2888:3888":      "expected N=HOST:PORT:PORT",
		"add 4=zoo4:2888":         `"zoo4:2888" is not host`,
		"lead 1 2":                "lead takes one server",
		"remove zoo4":             "is not a server ID",
		"promote 4 --replace=3":   "requires add",
		"add 4=a:1:2 --replace=c": "is not a server ID",
	} {
		r := clitest.Invoke(t, "", append([]string{"member", "--server=127.0.0.1:1"}, strings.Fields(line)...)...)
		require.Equal(t, cli.ExitUsage, r.Code, line)
		require.Contains(t, r.Err, want, line)
	}
	r := clitest.Invoke(t, "", "member", "--server="+clitest.StartServer(t))
	require.Contains(t, r.Err, "this server is standalone")
}

// While too few servers have a new server list, member list and doctor say so. Both need only the
// default whitelist.
func TestPendingChange(t *testing.T) {
	configs := ensembleOnLoopback(t, 4, 3)
	var hosts []string
	for i := range configs {
		configs[i].ReconfigEnabled = false
		hosts = append(hosts, configs[i].ClientAddress)
	}
	servers := clitest.RunServers(t, configs[:3])
	s := &clitest.Shell{T: t, Server: hosts[0]}
	require.NotContains(t, s.Must("member list"), "waiting")
	require.NotContains(t, s.Must("member list -o json"), "pendingChange")

	require.NoError(t, servers[2].Shutdown(t.Context()))
	configs[2].Servers = configs[3].Servers
	clitest.RunServer(t, configs[2])
	var why string
	require.Eventually(t, func() bool {
		_, why, _ = strings.Cut(s.Run("member list").Out, "A membership change in zoo.cfg is waiting: ")
		return why != ""
	}, time.Minute, 100*time.Millisecond)
	require.Contains(t, why, "too few")
	require.Contains(t, s.Must("member list -o json"), `"pendingChange"`)
	r := clitest.Invoke(t, "", "doctor", strings.Join(hosts[:3], ","))
	require.Equal(t, cli.ExitFailure, r.Code)
	require.Contains(t, r.Out, ": a membership change is waiting: ")
}
