package integration

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/kerberos/kdctest"
	"quoll/log/vfs"
	"quoll/sasl"
	"quoll/transport"
	"quoll/transport/client"
	"quoll/transport/wire"
	"quoll/zab"
)

// realm is a KDC for the servers of an ensemble, each with a keytab and a login file as users of ZooKeeper have them.
type realm struct {
	t   *testing.T
	kdc *kdctest.KDC
	dir string
	log logRecorder
}

// withKDC reaches the KDC besides the hosts of another network.
type withKDC struct {
	transport.Network
	kdc *kdctest.KDC
}

func (n withKDC) Dial(ctx context.Context, address string) (net.Conn, error) {
	if address == "kdc:88" {
		return n.kdc.Dial(ctx, address)
	}
	return n.Network.Dial(ctx, address)
}

func newRealm(t *testing.T) *realm {
	r := &realm{t: t, kdc: kdctest.New(time.Now), dir: t.TempDir()}
	require.NoError(t, os.WriteFile(r.path("krb5.conf"), []byte("[realms]\nHERE = {\n kdc = kdc:88\n}\n"), 0o600))
	for id := zab.ServerID(1); id <= 4; id++ {
		r.key(id, "zkquorum/"+host(int(id)-1))
	}
	return r
}

func (r *realm) path(name string) string { return filepath.Join(r.dir, name) }

// key gives a principal a key in the KDC, and writes its keytab.
func (r *realm) key(id zab.ServerID, principal string) {
	require.NoError(r.t, r.kdc.Add(principal, "HERE", "of "+principal, 1))
	require.NoError(r.t, kdctest.WriteKeytab(r.path(fmt.Sprintf("%d.keytab", id)), principal, "HERE", "of "+principal, 1))
}

// section is one of a login file.
func (r *realm) section(name string, id zab.ServerID, principal string) string {
	return fmt.Sprintf(`%s {
       com.sun.security.auth.module.Krb5LoginModule required
       useKeyTab=true
       keyTab="%s"
       storeKey=true
       useTicketCache=false
       debug=false
       principal="%s@HERE";
};
`, name, r.path(fmt.Sprintf("%d.keytab", id)), principal)
}

// adjust makes a server log in, and demand that of others.
func (r *realm) adjust(c *quoll.Config) {
	principal := "zkquorum/" + host(int(c.MyID)-1)
	c.Login.File = r.path(fmt.Sprintf("%d.conf", c.MyID))
	text := r.section("QuorumServer", c.MyID, principal) + r.section("QuorumLearner", c.MyID, principal)
	require.NoError(r.t, os.WriteFile(c.Login.File, []byte(text), 0o600))
	c.Login.KerberosFile = r.path("krb5.conf")
	c.LinkLogin = sasl.ServerSettings{Enabled: true, LogIn: true, Required: true, ServicePrincipal: "zkquorum/_HOST"}
	c.Network, c.Logger = withKDC{c.Network, r.kdc}, r.log.logger().With("me", uint64(c.MyID))
}

// says waits until the log has a line with all of texts. forget makes it begin anew.
func (r *realm) says(e *ensemble, texts ...string) {
	r.t.Helper()
	e.await(fmt.Sprintf("a line with %q", texts), func() bool {
		for line := range strings.Lines(r.log.all()) {
			if containsAll(line, texts) {
				r.t.Log(line)
				return true
			}
		}
		return false
	})
}

// forget empties the log, and waits until a server says again what it has said: it does once a minute.
func (r *realm) forget() {
	time.Sleep(2 * time.Minute)
	r.log.with("")
}

// restart restarts a server, and requires that no login has failed so far. The stop itself may cut
// a handshake short, so what is logged at that instant does not count.
func (r *realm) restart(e *ensemble, i int) {
	synctest.Wait()
	require.NotContains(e.t, r.log.all(), "refused a connection")
	require.NotContains(e.t, r.log.all(), "cannot authenticate")
	e.stop(i)
	synctest.Wait()
	r.log.with("")
	e.start(i)
	e.awaitServing()
}

func containsAll(line string, texts []string) bool {
	for _, text := range texts {
		if !strings.Contains(line, text) {
			return false
		}
	}
	return true
}

// Three servers, and an observer that a follower feeds, log in to each other with Kerberos, for longer than a ticket is good.
func TestServersLogInWithKerberos(t *testing.T) {
	r := newRealm(t)
	r.kdc.Lifetime = time.Minute
	adjust := func(c *quoll.Config) {
		r.adjust(c)
		c.ObserverMasterPort = 2191
	}
	inEnsemble(t, 3, 1, adjust, func(e *ensemble) {
		e.session(3).requireOK(2, wire.OpCreate, create("/a", "x", 0))
		e.await("a follower feeds the observer", func() bool {
			fed := 0
			for i := range 3 {
				if i != e.leader() {
					fed += e.status(i).Quorum.SyncedObservers
				}
			}
			return fed == 1
		})
		time.Sleep(3 * r.kdc.Lifetime)
		for i := range e.servers {
			r.restart(e, i)
		}
		e.converge()
		require.NotContains(t, r.log.all(), "refused a connection")
		require.NotContains(t, r.log.all(), "cannot authenticate")
	})
}

// An ensemble that runs goes from passwords to Kerberos without a stop, by way of no logins.
func TestPasswordsToKerberos(t *testing.T) {
	r := newRealm(t)
	passwords := loginFile(t, linkSections)
	round, tickets := 3, false
	adjust := func(c *quoll.Config) {
		r.adjust(c)
		c.LinkLogin.LogIn, c.LinkLogin.Required = round >= 2, round >= 3
		if !tickets {
			c.Login.File = passwords
		}
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		version := int32(-1)
		for _, next := range []struct {
			round   int
			tickets bool
		}{{2, false}, {1, false}, {1, true}, {2, true}, {3, true}} {
			round, tickets = next.round, next.tickets
			for i := range e.servers {
				r.restart(e, i)
				version++
				e.session((i+1)%3).requireOK(2, wire.OpSetData, setData("/", "x", version))
			}
		}
		require.NotContains(t, r.log.all(), "refused a connection")
	})
}

// A server whose keytab is wrong is kept out. Both logs say why, and it comes in with the right one, without a restart.
func TestServerWithAWrongKeytab(t *testing.T) {
	r := newRealm(t)
	inEnsemble(t, 3, 1, r.adjust, func(e *ensemble) {
		path := r.path("4.keytab")
		right, err := os.ReadFile(path)
		require.NoError(t, err)
		e.stop(3)
		require.NoError(t, kdctest.WriteKeytab(path, "zkquorum/s4", "HERE", "guessed", 1))
		e.start(3)
		r.says(e, "cannot connect to a server", "me=4", `cannot authenticate to server 1: no ticket for \"zkquorum/s1\": the keytab's key does not match the KDC's`)
		require.False(t, e.status(3).Serving)
		e.session(0).requireOK(2, wire.OpCreate, create("/a", "x", 0))
		require.NoError(t, os.WriteFile(path, right, 0o600))
		e.awaitServing()

		t.Log("a server gets a new key, and the old one is gone: others get new tickets for it")
		r.forget()
		e.stop(1)
		require.NoError(t, r.kdc.Add("zkquorum/s2", "HERE", "new", 2))
		require.NoError(t, kdctest.WriteKeytab(r.path("2.keytab"), "zkquorum/s2", "HERE", "new", 2))
		e.start(1)
		e.awaitServing()
		r.says(e, "refused a connection", "me=2", "cannot decrypt")
		r.forget()
		e.stop(1)
		e.start(1)
		e.awaitServing()
		require.NotContains(t, r.log.all(), "refused a connection")
	})
}

// Everybody in the realm can get a ticket, but only servers of the ensemble are let in.
func TestKerberosRejectsPrincipalsOfNonServers(t *testing.T) {
	r := newRealm(t)
	principal := "zkquorum/s4"
	adjust := func(c *quoll.Config) {
		r.adjust(c)
		if c.MyID == 4 && principal != "zkquorum/s4" {
			r.key(5, principal)
			text := r.section("QuorumServer", c.MyID, "zkquorum/s4") + r.section("QuorumLearner", 5, principal)
			require.NoError(t, os.WriteFile(c.Login.File, []byte(text), 0o600))
		}
	}
	inEnsemble(t, 3, 1, adjust, func(e *ensemble) {
		for _, wrong := range []struct{ principal, why string }{
			{"zkquorum/elsewhere", `the host \"elsewhere\" in its principal is not among the servers [\"s1\" \"s2\" \"s3\" \"s4\"]: its server.N line must use the same name`},
			{"HTTP/s4", `its principal \"HTTP/s4@HERE\" belongs to another service: authenticate as zkquorum/s4`},
			{"bob", `its principal \"bob@HERE\" has no host`},
		} {
			e.stop(3)
			r.forget()
			principal = wrong.principal
			e.start(3)
			r.says(e, "refused a connection", "server 4 was rejected by server ", "it must present a Kerberos ticket issued to a server of this ensemble: "+wrong.why)
			r.says(e, "cannot connect to a server", "me=4", "refused by the other server (authentication)", "whose log has details: it must present a Kerberos ticket")
			require.False(t, e.status(3).Serving)
		}
		e.stop(3)
		principal = "zkquorum/s4"
		e.start(3)
		e.awaitServing()
	})
}

// While the KDC is away when servers start, they say so, and end when they are told to. When it is back they elect a leader soon.
func TestServersStartWithoutAKDC(t *testing.T) {
	r := newRealm(t)
	inEnsemble(t, 3, 0, r.adjust, func(e *ensemble) {
		for i := range e.servers {
			e.stop(i)
		}
		r.forget()
		r.kdc.SetSilent(true)
		for i := range e.servers {
			e.start(i)
		}
		r.says(e, "cannot connect to a server", `cannot authenticate to server 1: no ticket for \"zkquorum/s1\": `, "the KDC has not responded yet")
		r.forget()
		r.says(e, "cannot connect to a server", `cannot authenticate to server 1: no ticket for \"zkquorum/s1\": `, "no response over TCP from any KDC of HERE")
		require.NotContains(t, r.log.all(), "refused a connection", "nobody is dialed without a ticket")
		since := time.Now()
		e.stop(2)
		require.Less(t, time.Since(since), time.Second)
		e.start(2)
		r.kdc.SetSilent(false)
		since = time.Now()
		e.awaitServing()
		require.Less(t, time.Since(since), 10*time.Second)
	})
}

// Servers that log in in different ways, and such as have other names than others think, say what to mend.
func TestServersThatDoNotFit(t *testing.T) {
	r := newRealm(t)
	change := func(*quoll.Config) {}
	adjust := func(c *quoll.Config) {
		r.adjust(c)
		if c.MyID == 4 {
			change(c)
		}
	}
	inEnsemble(t, 3, 1, adjust, func(e *ensemble) {
		for _, wrong := range []struct {
			change func(*quoll.Config)
			texts  []string
		}{
			{func(c *quoll.Config) { c.Login.File = loginFile(t, linkSections) }, []string{
				"refused a connection", `server 4 authenticates with \"DIGEST-MD5\", but server `, " expects KERBEROS: configure the same JAAS login modules on both",
			}},
			{func(c *quoll.Config) { c.LinkLogin.ServicePrincipal = "" }, []string{
				"cannot connect to a server", "me=4", `the KDC does not know \"zkquorum/localhost@HERE\"`,
			}},
			{func(c *quoll.Config) { c.LinkLogin.ServicePrincipal = "" }, []string{
				"peers will request tickets that this server does not accept: set quorum.auth.kerberos.servicePrincipal=zkquorum/_HOST", "they_ask_for=zkquorum/localhost principal=zkquorum/s4@HERE",
			}},
			{func(c *quoll.Config) { c.LinkLogin.ServicePrincipal = "zkquorum/s4" }, []string{
				"refused a connection", `its ticket is for \"zkquorum/s4@HERE\", but this server is \"zkquorum/s`, "set quorum.auth.kerberos.servicePrincipal=zkquorum/_HOST on every server",
			}},
		} {
			e.stop(3)
			r.forget()
			change = wrong.change
			e.start(3)
			r.says(e, wrong.texts...)
			require.False(t, e.status(3).Serving)
		}
	})
}

// A server that joins is let in as soon as it is in the list, and one that has left is kept out.
func TestKerberosAndTheListOfServers(t *testing.T) {
	r := newRealm(t)
	adjust := func(c *quoll.Config) {
		r.adjust(c)
		c.ReconfigEnabled, c.SkipACL = true, true
	}
	inEnsemble(t, 3, 0, adjust, func(e *ensemble) {
		e.specs = append(e.specs, quoll.ServerSpec{ID: 4, Host: host(3), LinkPort: 2888, ElectionPort: 3888})
		e.disks, e.servers = append(e.disks, vfs.NewMem()), append(e.servers, nil)
		e.start(3)
		const why = `the host \"s4\" in its principal is not among the servers [\"s1\" \"s2\" \"s3\"]`
		r.says(e, "refused a connection", why)
		require.False(t, e.status(3).Serving)
		c := e.dial(client.Options{}, 0)
		_, _, err := c.Reconfig(e.ctx, joining(line(3, "participant")))
		require.NoError(t, err)
		e.awaitServing()
		_, _, err = c.Reconfig(e.ctx, leaving("4"))
		require.NoError(t, err)
		e.stop(3)
		r.forget()
		e.start(3)
		r.says(e, "refused a connection", why)
	})
}

// All servers may share one principal without a host. The log says when failed to reload the keytab, and only then.
func TestServersShareAPrincipal(t *testing.T) {
	r := newRealm(t)
	r.key(1, "zkquorum")
	adjust := func(c *quoll.Config) {
		r.adjust(c)
		c.Login.File = loginFile(t, r.section("QuorumServer", 1, "zkquorum")+r.section("QuorumLearner", 1, "zkquorum"))
		c.LinkLogin.ServicePrincipal = "zkquorum"
	}
	inEnsemble(t, 2, 0, adjust, func(e *ensemble) {
		time.Sleep(time.Minute)
		require.NotContains(t, r.log.all(), "the keytab")
		require.NoError(t, os.WriteFile(r.path("1.keytab"), []byte("half"), 0o600))
		r.says(e, "failed to reload the keytab")
	})
}
