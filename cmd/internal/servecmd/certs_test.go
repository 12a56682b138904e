package servecmd

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/internal/dev/texttest"
	"quoll/secure"
)

// What the command makes and prints is enough for a server and its clients, and is renewed by the same command.
func TestCertificatesForClients(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "keys")
	r := clitest.Invoke(t, "", "certs", dir, "zoo1", "10.0.0.1")
	require.Zero(t, r.Code, r.Err)
	require.Contains(t, r.Err, "certificates for zoo1 10.0.0.1 localhost 127.0.0.1 ::1, valid until")
	require.NotContains(t, r.Out, clitest.ReadFile(t, dir, "password"))

	credentials, err := secure.Open(clitest.TLSSettings(t, r.Out, "ssl."), secure.ForServer, secure.World{Now: time.Now})
	require.NoError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	f := clitest.StartFakeOn(t, tls.NewListener(l, credentials.Server()))
	ca, cert := "--tls-ca="+dir+"/ca.pem", "--tls-cert="+dir+"/client.pem"
	for _, flags := range [][]string{
		{ca, cert},
		{ca, cert, "--tls-key=" + dir + "/client.pem"},
		{"--client-configuration=" + dir + "/client.properties"},
	} {
		flags = append(flags, "--server="+f.Addr)
		require.Equal(t, clitest.Result{Out: "zookeeper\n"}, clitest.Invoke(t, "", append([]string{"ls"}, flags...)...))
		require.Equal(t, clitest.Result{Out: "imok\n"}, clitest.Invoke(t, "", append([]string{"4lw", "ruok"}, flags...)...))
	}
	r = clitest.Invoke(t, "", "bench", "--servers="+f.Addr, ca, cert, "--conns=1", "--keys=1", "--warmup=0s", "--duration=10ms")
	require.Zero(t, r.Code, r.Err)

	server := clitest.ReadFile(t, dir, "server.pem")
	r = clitest.Invoke(t, "", "certs", dir)
	require.Contains(t, r.Err, "certificates for zoo1 localhost 10.0.0.1 127.0.0.1 ::1")
	require.NotEqual(t, server, clitest.ReadFile(t, dir, "server.pem"))
	changed, err := credentials.Refresh()
	require.NoError(t, err)
	require.True(t, changed)
	require.Equal(t, clitest.Result{Out: "zookeeper\n"}, clitest.Invoke(t, "", "ls", "--server="+f.Addr, ca, cert))

	for want, flags := range map[string][]string{
		"received none that it trusts: see --tls-cert":          {ca},
		"a CA that is not trusted here: add the CA to --tls-ca": {cert},
		"--tls-key requires --tls-cert":                         {"--tls-key=x"},
		"--client-configuration: open nowhere":                  {"--client-configuration=nowhere"},
		"--tls-ca: cannot be read":                              {"--tls-ca=nowhere"},
	} {
		r := clitest.Invoke(t, "", append([]string{"ls", "--server=" + f.Addr}, flags...)...)
		require.NotZero(t, r.Code)
		require.Contains(t, r.Err, want)
	}
}

func TestCertificatesKeepTheirNames(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct{ args, want string }{
		{"zoo1 zoo2", "zoo1 zoo2"}, {"zoo3 zoo1", "zoo3 zoo1 zoo2"}, {"zoo2 --replace", "zoo2"},
	} {
		r := clitest.Invoke(t, "", append([]string{"certs", dir}, strings.Fields(step.args)...)...)
		require.Zero(t, r.Code, r.Err)
		names, err := secure.CertificateNames(filepath.Join(dir, "server.pem"))
		require.NoError(t, err)
		require.Equal(t, step.want+" localhost 127.0.0.1 ::1", strings.Join(names, " "))
	}
	client, err := tls.LoadX509KeyPair(filepath.Join(dir, "client.pem"), filepath.Join(dir, "client.pem"))
	require.NoError(t, err)
	require.Equal(t, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, client.Leaf.ExtKeyUsage, "it cannot be a peer's")
}

func TestCertificatesForHostsAsZooCfgSpellsThem(t *testing.T) {
	for _, c := range []struct{ given, names, address string }{
		{"[fd77::2]", "fd77::2", "'[fd77::2]:2281'"},
		{"fd77::2", "fd77::2", "'[fd77::2]:2281'"},
		{"[fe80::2%eth0]", "fe80::2", "'[fe80::2]:2281'"},
		{"zoo1,zoo2, [fd77::2],zoo1,", "zoo1 zoo2 fd77::2", "zoo1:2281"},
		{"zoo1\r\nzoo2\n", "zoo1 zoo2", "zoo1:2281"},
		{"zoo_1,*.example.org", "zoo_1 *.example.org", "zoo_1:2281"},
	} {
		dir := t.TempDir()
		r := clitest.Invoke(t, "", "certs", dir, c.given)
		require.Zero(t, r.Code, r.Err)
		require.Contains(t, r.Err, "certificates for "+c.names+" localhost ")
		require.Equal(t, 2, strings.Count(r.Out, "-server "+c.address+" "), r.Out)
		for name := range strings.FieldsSeq(c.names) {
			require.NoError(t, serverCertificate(t, dir).VerifyHostname(name))
		}
	}
}

// Java drops a host's final dot before it compares names, and some other clients keep it.
func TestCertificatesForNameWithFinalDot(t *testing.T) {
	for given, want := range map[string]string{
		"zoo1.example.":              "zoo1.example. zoo1.example localhost",
		"zoo1.,zoo1,zoo1.,localhost": "zoo1. zoo1 localhost",
		"localhost.":                 "localhost. localhost",
		"zoo1,.,zoo2..":              "zoo1 . zoo2.. localhost",
	} {
		dir := t.TempDir()
		first, _, _ := strings.Cut(given, ",")
		for _, args := range [][]string{{"certs", dir, given}, {"certs", dir}} {
			r := clitest.Invoke(t, "", args...)
			require.Zero(t, r.Code, r.Err)
			require.Equal(t, want, strings.Join(serverCertificate(t, dir).DNSNames, " "))
			require.Equal(t, 2, strings.Count(r.Out, "-server "+first+":2281 "), r.Out)
		}
	}
}

func serverCertificate(t *testing.T, dir string) *x509.Certificate {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "server.pem"), filepath.Join(dir, "server.pem"))
	require.NoError(t, err)
	return pair.Leaf
}

// Earlier releases certified such names as they were given.
func TestCertificatesWithMalformedNamesRenew(t *testing.T) {
	dir := t.TempDir()
	old := certsCmd{Days: 1, Dir: dir}
	authority, err := old.authority(time.Now())
	require.NoError(t, err)
	names := []string{"10.0.0.1:2888:3888", "[fd77::2]", "zoo1,zoo2."}
	server, err := authority.Issue("quoll server", names, time.Now(), time.Now().Add(time.Hour))
	require.NoError(t, err)
	require.NoError(t, old.writeIdentity("server", server, authority, "password"))

	r := clitest.Invoke(t, "", "certs", dir)
	require.Zero(t, r.Code, r.Err)
	require.NotContains(t, r.Out, "2888", "the commands name a host")
	require.Equal(t, []string{"10.0.0.1:2888:3888", "zoo1", "zoo2.", "zoo2", "localhost"},
		serverCertificate(t, dir).DNSNames)
	require.NoError(t, serverCertificate(t, dir).VerifyHostname("fd77::2"))
}

func TestCertificatesRefuseWhatIsNoHost(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "keys")
	for _, given := range []string{
		"10.0.0.1:2888:3888", "[fd77::2]:2181", "zoo1,zoo2:2181", "zoo1;2181",
		"server.1=zoo1", "zoo1|zoo2", "[fd77::2", "a b",
	} {
		r := clitest.Invoke(t, "", "certs", dir, given)
		require.Equal(t, cli.ExitUsage, r.Code, given)
		require.Contains(t, r.Err, "invalid host name")
		require.NoDirExists(t, dir)
	}
	require.Contains(t, clitest.Invoke(t, "", "certs", dir, ",", "--replace").Err, "requires the new names")
}

func TestCertificatesRefused(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.pem"), []byte("x"), 0o600))
	for want, args := range map[string][]string{
		"the CA needs both ca.pem and ca.key": {dir},
		"omit the port":                       {dir, "zoo1:2181"},
		"--days 0: must be 1":                 {dir, "--days=0"},
	} {
		r := clitest.Invoke(t, "", append([]string{"certs"}, args...)...)
		require.NotZero(t, r.Code)
		require.Contains(t, r.Err, want)
	}
}

// The stores must get the password that a server reads from the same file.
func TestCertsPasswordEncodings(t *testing.T) {
	c := certsCmd{Dir: t.TempDir()}
	for _, file := range texttest.Saved("secret\r\n") {
		require.NoError(t, os.WriteFile(c.file("password"), []byte(file), 0o600))
		password, err := c.password()
		require.NoError(t, err)
		require.Equal(t, "secret", password)
	}
}
