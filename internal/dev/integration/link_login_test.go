package integration

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/server"
	"quoll/sasl"
	"quoll/transport"
	"quoll/transport/wire"
)

func loginFile(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

const (
	module       = " { org.apache.zookeeper.server.auth.DigestLoginModule required "
	linkSections = "QuorumServer" + module + "user_zk=\"linksecret\"; };\nQuorumLearner" + module + "username=\"zk\" password=\"linksecret\"; };\n"
)

// An ensemble that runs is switched to logins one server at a time, and then keeps out a server that has another password.
func TestServersLogIn(t *testing.T) {
	right, wrong := loginFile(t, linkSections), loginFile(t, "QuorumServer"+module+"user_zk=guessed; };\nQuorumLearner"+module+"username=zk password=guessed; };\n")
	var settings sasl.ServerSettings
	var log logRecorder
	file := right
	adjust := func(c *quoll.Config) {
		c.Login.File, c.LinkLogin, c.Logger = file, settings, log.logger()
	}
	inEnsemble(t, 3, 1, adjust, func(e *ensemble) {
		version := int32(-1)
		for _, settings = range []sasl.ServerSettings{
			{Enabled: true}, {Enabled: true, LogIn: true}, {Enabled: true, LogIn: true, Required: true},
		} {
			for i := range e.servers {
				e.stop(i)
				e.start(i)
				e.awaitServing()
				version++
				e.session((i+1)%4).requireOK(2, wire.OpSetData, setData("/", "x", version))
			}
		}
		file = wrong
		e.stop(2)
		e.start(2)
		time.Sleep(time.Minute)
		require.False(t, e.status(2).Serving)
		e.session(0).requireOK(2, wire.OpSetData, setData("/", "x", -1))
		synctest.Wait()
		text := log.all()
		require.Contains(t, text, "server 3 was rejected by server 1, whose log has details: its user name and password must be listed for peers in the accepting server's JAAS file: wrong password for user")
		require.NotContains(t, text, "linksecret")
		require.NotContains(t, text, "guessed")
		file = right
		e.stop(2)
		e.start(2)
		e.awaitServing()
	})
}

// A login file that would keep servers from each other is refused at the start.
func TestLinkLoginFaults(t *testing.T) {
	link, election := freePort(t), freePort(t)
	const krb = "QuorumServer { com.sun.security.auth.module.Krb5LoginModule required "
	for text, want := range map[string]string{
		"Server" + module + "user_a=b; };":                                                            `has no section "QuorumServer"`,
		"QuorumServer" + module + "user_a=b; };":                                                      `has no section "QuorumLearner"`,
		"QuorumServer" + module + "; };\nQuorumLearner" + module + "username=a password=b; };":        "no peer could authenticate",
		"QuorumServer" + module + "user_a=b; };\nQuorumLearner" + module + "username=a; };":           `"QuorumLearner" has no user name and password`,
		krb + "; };\nQuorumLearner" + module + "username=a password=b; };":                            "use Krb5LoginModule in both, or DigestLoginModule",
		"QuorumServer" + module + "user_a=b; };\nQuorumLearner { x.Krb5LoginModule required; };":      "use Krb5LoginModule in both, or DigestLoginModule",
		krb + "; };\nQuorumLearner { x.Krb5LoginModule required; };":                                  "need a keytab each",
		krb + "keyTab=\"/none\"; };\nQuorumLearner { x.Krb5LoginModule required keyTab=\"/none\"; };": `cannot load the keytab of section "QuorumServer": stat /none`,
	} {
		cfg := quoll.Config{DataDir: t.TempDir(), ClientAddress: "127.0.0.1:0", Servers: []quoll.ServerSpec{
			{ID: 1, Host: "127.0.0.1", LinkPort: link, ElectionPort: election},
			{ID: 2, Host: "127.0.0.1", LinkPort: 3, ElectionPort: 4},
		}}
		cfg.Login.File, cfg.LinkLogin.Enabled = loginFile(t, text), true
		_, err := server.Start(t.Context(), cfg)
		require.ErrorContains(t, err, "java.security.auth.login.config: "+cfg.Login.File)
		require.ErrorContains(t, err, want)
	}
}

// Each connection of a server counts once: as a login, or as a refusal.
func TestLoginsOfServersAreCounted(t *testing.T) {
	file := loginFile(t, linkSections)
	var dials atomic.Int64
	adjust := func(c *quoll.Config) {
		c.Login.File, c.LinkLogin = file, sasl.ServerSettings{Enabled: true, LogIn: true, Required: true}
		if c.MyID == 2 {
			c.Network = countedDials{c.Network, &dials}
		}
	}
	inEnsemble(t, 2, 0, adjust, func(e *ensemble) {
		time.Sleep(1500 * time.Millisecond) // between two probes
		e.stop(1)
		require.EqualValues(t, dials.Swap(0), e.numbers(0)["quoll_server_logins_total"])
		file = loginFile(t, strings.ReplaceAll(linkSections, "linksecret", "guessed"))
		e.start(1)
		time.Sleep(3 * time.Second)
		synctest.Wait()
		require.NotZero(t, dials.Load())
		require.EqualValues(t, dials.Load(), e.numbers(0)["quoll_server_logins_refused_total"])
	})
}

type countedDials struct {
	transport.Network
	n *atomic.Int64
}

func (d countedDials) Dial(ctx context.Context, address string) (net.Conn, error) {
	d.n.Add(1)
	return d.Network.Dial(ctx, address)
}
