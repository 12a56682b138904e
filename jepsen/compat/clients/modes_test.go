//go:build zookeeper && linux

package clients

import (
	"crypto/rand"
	"crypto/tls"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

var kdc = flag.String("kdc", "", "run only Kerberos on TLS, with the realm that bin/kdc has made in this directory")

// mode is how the clients connect and authenticate.
type mode struct {
	name string
	tls  uint16 // the only version that the servers accept; 0 for plaintext
	sasl *login
}

// login is a SASL user, in the terms of each program.
type login struct {
	id         string   // in ACLs
	jaas       string   // the sections Server and Client
	properties []string // -D flags for the servers and the Java client
	kazoo      string   // sasl_options
}

func modes() []mode {
	if *kdc != "" {
		return []mode{{"kerberos", tls.VersionTLS13, kerberosLogin(*kdc)}}
	}
	return []mode{
		{"plaintext", 0, nil},
		{"tls1.2", tls.VersionTLS12, nil},
		{"tls1.3", tls.VersionTLS13, nil},
		{"sasl", tls.VersionTLS13, digestLogin()},
	}
}

func digestLogin() *login {
	const module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
	password := rand.Text()
	return &login{
		id: "ann",
		jaas: fmt.Sprintf(`Server { %[1]s user_ann=%[2]q; };
Client { %[1]s username="ann" password=%[2]q; };`, module, password),
		properties: []string{"-Dzookeeper.fips-mode=false"}, // which forbids DIGEST-MD5
		kazoo:      fmt.Sprintf(`{"mechanism": "DIGEST-MD5", "username": "ann", "password": %q}`, password),
	}
}

func kerberosLogin(dir string) *login {
	const module = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true"
	return &login{
		id: "bob@HERE",
		jaas: fmt.Sprintf(`Server { %[1]s keyTab="%[2]s/zookeeper.keytab" principal="zookeeper/localhost@HERE"; };
Client { %[1]s keyTab="%[2]s/bob.keytab" principal="bob@HERE"; };`, module, dir),
		properties: []string{"-Djava.security.krb5.conf=" + dir + "/krb5.conf"},
		kazoo:      `{"mechanism": "GSSAPI"}`, // with the ticket of bin/with_kdc
	}
}

// clients returns the clients that support the mode.
func (m mode) clients() []string {
	if m.sasl != nil {
		// go-zookeeper has no SASL, and the C client 3.8 has a constructor for TLS and one for SASL.
		return []string{"kazoo", "java"}
	}
	return []string{"kazoo", "c", "java", "go-zookeeper"}
}

// identities returns what the servers must know a client as, by ACL scheme.
func (m mode) identities() map[string]string {
	ids := map[string]string{}
	if m.tls != 0 {
		ids["x509"] = "CN=quoll client"
	}
	if m.sasl != nil {
		ids["sasl"] = m.sasl.id
	}
	return ids
}

// driverCommand returns the command line of a client's driver.
func (e *ensemble) driverCommand(name string) []string {
	args := []string{strings.Join(e.Servers(), ","), fmt.Sprint(sessionTimeout.Milliseconds())}
	if e.mode.tls != 0 {
		args = []string{strings.Join(e.SecureServers(), ","), args[1], e.keys}
	}
	if *kdc != "" {
		args[0] = strings.ReplaceAll(args[0], "127.0.0.1", "localhost") // as in the servers' principal
	}
	built := os.Getenv("DRIVERS")
	var program []string
	switch name {
	case "kazoo":
		program = []string{"/usr/bin/python3", "drivers/kazoo_driver.py"}
		if e.mode.sasl != nil {
			args = append(args, e.mode.sasl.kazoo)
		}
	case "java":
		classPath := built + ":" + filepath.Join(os.Getenv("ZOOKEEPER_LIB"), "*")
		program = slices.Concat(smallJVM, e.properties, e.javaTLS(), []string{"-cp", classPath, "Driver"})
	default:
		program = []string{filepath.Join(built, name)}
	}
	return slices.Concat(e.hosts.onClient, program, args)
}

// javaTLS returns the -D flags that put the Java client on TLS, if the mode has it.
func (e *ensemble) javaTLS() []string {
	if e.mode.tls == 0 {
		return nil
	}
	return []string{
		"-Dzookeeper.client.secure=true", "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
		"-Dzookeeper.ssl.keyStore.location=" + e.keys + "/client.pem",
		"-Dzookeeper.ssl.trustStore.location=" + e.keys + "/ca.pem",
	}
}
