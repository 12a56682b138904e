//go:build zookeeper && linux

package clients

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/transport/wire"
)

const watches = 1000

// TestScenario gives each client in each mode its own ensemble. The client makes the same calls
// before any fault, after a leader kill and after a rolling restart, all in one session.
func TestScenario(t *testing.T) {
	require.NotEmpty(t, os.Getenv("DRIVERS"), "run this test with jepsen/compat/run clients")
	hosts := startHosts(t)
	for _, m := range modes() {
		for _, name := range m.clients() {
			t.Run(m.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				e := startEnsemble(t, hosts, m)
				s := scenario{ensemble: e}
				s.createZnodes()
				s.driver = startDriver(t, e.dir, e.driverCommand(name))
				s.run()
			})
		}
	}
}

type scenario struct {
	*ensemble
	driver *driver
}

func (s *scenario) run() {
	session := s.driver.session("connect")
	resume := func(step string) {
		require.Equal(s.t, session, s.driver.session(step), "%s: the client has lost its session", step)
	}
	s.round("at the start")

	leader := s.awaitLeader()
	s.Kill(leader)
	s.awaitLeader()
	resume("reconnect after the leader kill")
	s.round("after the leader kill")
	s.restart(leader)

	for i := range s.Size() {
		s.Stop(i)
		s.awaitLeader()
		s.restart(i)
		resume(fmt.Sprint("reconnect after the restart of server ", i+1))
	}
	s.round("after the rolling restart")
	s.driver.close()
	require.NoError(s.t, s.Failed())
}

func (s *scenario) round(when string) {
	// The large calls come first, because traffic makes the kernel enlarge the socket's buffers.
	s.largeCalls("large calls " + when)
	s.smallCalls("small calls " + when)
	s.watchedWrite("watched write " + when)
	s.manyEvents("events " + when)
	s.identities("identities " + when)
}

// largeCalls makes the client send a large request while the server sends a large response. kazoo
// reads nothing meanwhile, so the server must.
func (s *scenario) largeCalls(step string) {
	s.driver.send("get /large", "set /written 1000000", "get /large", "set /written 1000000", "get /small")
	s.driver.expect(step,
		"get /large 1000000", "set /written ok", "get /large 1000000", "set /written ok", "get /small 10")
	s.driver.send("get /written")
	s.driver.expect(step, "get /written 1000000")
}

// smallCalls makes the server send responses in batches. kazoo and the C client overlook a message
// that shares a TLS record with the previous one.
func (s *scenario) smallCalls(step string) {
	s.driver.send(slices.Repeat([]string{"set /written 1", "get /small", "get /small", "get /small"}, 25)...)
	s.driver.expect(step,
		slices.Repeat([]string{"set /written ok", "get /small 10", "get /small 10", "get /small 10"}, 25)...)
}

// watchedWrite makes the server send an event and a response together.
func (s *scenario) watchedWrite(step string) {
	s.driver.send("watch /small")
	s.driver.expect(step, "get /small 10")
	s.driver.send("set /small 10")
	s.driver.expect(step, "changed /small", "set /small ok")
}

// manyEvents fires all watches with one transaction of another session.
func (s *scenario) manyEvents(step string) {
	s.driver.send(eachWatched("watch %s")...)
	s.driver.expect(step, eachWatched("get %s 1")...)
	s.withPlaintextClient(func(c *client.Client) {
		txn := c.Txn()
		for _, path := range eachWatched("%s") {
			txn.Set(path, value(1), client.AnyVersion)
		}
		_, err := txn.Commit(s.t.Context())
		require.NoError(s.t, err, step)
	})
	s.driver.expect(step, eachWatched("changed %s")...)
}

// identities reads the znodes that only the mode's certificate and SASL user may read.
func (s *scenario) identities(step string) {
	for scheme := range s.mode.identities() {
		s.driver.send("get /" + scheme)
		s.driver.expect(step, "get /"+scheme+" 1")
	}
}

func (s *scenario) createZnodes() {
	s.withPlaintextClient(func(c *client.Client) {
		txn := c.Txn().Create("/small", value(10)).Create("/written", nil).Create("/watched", nil)
		for _, path := range eachWatched("%s") {
			txn.Create(path, value(1))
		}
		_, err := txn.Commit(s.t.Context())
		require.NoError(s.t, err)
		_, err = c.Create(s.t.Context(), "/large", value(1000000))
		require.NoError(s.t, err)

		for scheme, id := range s.mode.identities() {
			only := client.ACL{Perms: wire.PermRead, Scheme: scheme, ID: id}
			_, err = c.Create(s.t.Context(), "/"+scheme, value(1), client.Permit(only))
			require.NoError(s.t, err)
			_, _, err = c.Get(s.t.Context(), "/"+scheme)
			require.ErrorIs(s.t, err, client.ErrNoAuth, "the ACL must keep others out, or it proves no identity")
		}
	})
}

// eachWatched formats the path of each watched znode.
func eachWatched(format string) []string {
	lines := make([]string, watches)
	for i := range lines {
		lines[i] = fmt.Sprintf(format, fmt.Sprint("/watched/", i))
	}
	return lines
}

// value returns the bytes that the drivers write and expect.
func value(size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(i % 251)
	}
	return b
}
