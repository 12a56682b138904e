//go:build zookeeper && linux

package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/client"
	"quoll/jepsen/cluster"
)

var zooKeeper = flag.Bool("zookeeper", false, "run Apache ZooKeeper instead of Quoll, as a control")

const servers = 3

// smallJVM starts quickly, and leaves the CPUs to others.
var smallJVM = []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}

// ensemble is the servers of one client in one mode.
type ensemble struct {
	*cluster.Cluster
	t          *testing.T
	mode       mode
	hosts      hosts
	dir, keys  string
	properties []string // -D flags for the servers and the Java client
}

func startEnsemble(t *testing.T, h hosts, m mode) *ensemble {
	e := &ensemble{t: t, mode: m, hosts: h, dir: filepath.Join(os.Getenv("LOGS"), t.Name())}
	require.NoError(t, os.RemoveAll(e.dir))
	require.NoError(t, os.MkdirAll(e.dir, 0o755))
	o := cluster.Options{
		Dir: e.dir, Size: servers, Command: e.serverCommand, Network: h.network,
		Extra: []string{fmt.Sprint("maxSessionTimeout=", sessionTimeout.Milliseconds()), "forceSync=no"},
	}
	if m.tls != 0 {
		e.configureTLS(&o)
	}
	if m.sasl != nil {
		e.configureSASL(&o)
	}
	var err error
	e.Cluster, err = cluster.Start(o)
	t.Cleanup(func() {
		e.Close()
		if t.Failed() {
			t.Logf("the logs of the client and the servers are in %s", e.dir)
		} else {
			os.RemoveAll(e.dir)
		}
	})
	require.NoError(t, err)
	e.awaitLeader()
	if m.tls != 0 {
		e.requireOnlyTLSVersion()
	}
	return e
}

func (e *ensemble) serverCommand(zooCfg string) []string {
	if *zooKeeper {
		return slices.Concat(smallJVM, e.properties, cluster.ZooKeeper(os.Getenv("ZOOKEEPER_LIB"))(zooCfg)[1:])
	}
	return cluster.Quoll(os.Getenv("QUOLL"), e.properties...)(zooCfg)
}

func (e *ensemble) configureTLS(o *cluster.Options) {
	e.keys = filepath.Join(e.dir, "keys")
	args := append([]string{"certs", e.keys, "localhost"}, e.hosts.names()...)
	out, err := exec.CommandContext(e.t.Context(), os.Getenv("QUOLL"), args...).CombinedOutput()
	require.NoError(e.t, err, "%s", out)
	version := strings.Replace(tls.VersionName(e.mode.tls), " ", "v", 1)
	o.Secure = []string{
		"serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
		"ssl.keyStore.location=" + e.keys + "/server.pem", "ssl.trustStore.location=" + e.keys + "/ca.pem",
		"ssl.clientAuth=need", "ssl.protocol=" + version, "ssl.enabledProtocols=" + version,
	}
}

func (e *ensemble) configureSASL(o *cluster.Options) {
	file := filepath.Join(e.dir, "jaas.conf")
	require.NoError(e.t, os.WriteFile(file, []byte(e.mode.sasl.jaas), 0o600))
	e.properties = append([]string{"-Djava.security.auth.login.config=" + file}, e.mode.sasl.properties...)
	o.Extra = append(o.Extra, "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider")
}

// requireOnlyTLSVersion shows that every server accepts the mode's version and refuses the other.
// So a client that a server knows by its certificate uses that version.
func (e *ensemble) requireOnlyTLSVersion() {
	pair, err := tls.LoadX509KeyPair(e.keys+"/client.pem", e.keys+"/client.pem")
	require.NoError(e.t, err)
	ca, err := os.ReadFile(e.keys + "/ca.pem")
	require.NoError(e.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	for _, address := range e.SecureServers() {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			conn, err := tls.DialWithDialer(&net.Dialer{Timeout: stallLimit}, "tcp", address, &tls.Config{
				Certificates: []tls.Certificate{pair}, RootCAs: roots, MinVersion: version, MaxVersion: version,
			})
			if version != e.mode.tls {
				require.ErrorContains(e.t, err, "protocol version", "%s must refuse %s", address, tls.VersionName(version))
				continue
			}
			require.NoError(e.t, err)
			conn.Close()
		}
	}
}

// awaitLeader returns the leader, once all running servers serve.
func (e *ensemble) awaitLeader() (leader int) {
	ctx, cancel := context.WithTimeout(e.t.Context(), 2*stallLimit)
	defer cancel()
	require.NoError(e.t, cluster.Await(ctx, "a leader", func() bool {
		var err error
		leader, err = e.Leader(ctx)
		return err == nil || e.Failed() != nil
	}))
	require.NoError(e.t, e.AwaitServing(ctx))
	return leader
}

func (e *ensemble) restart(server int) {
	require.NoError(e.t, e.Restart(server))
	e.awaitLeader()
}

// withPlaintextClient lends f a new session that has neither a certificate nor a SASL user.
func (e *ensemble) withPlaintextClient(f func(*client.Client)) {
	c, err := client.Connect(e.t.Context(), e.Servers()[e.awaitLeader()], client.WithSessionTimeout(sessionTimeout))
	require.NoError(e.t, err)
	defer c.Close(e.t.Context())
	f(c)
}
