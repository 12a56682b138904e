package config_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/sasl"
)

// A server that is told to keep somebody out, and cannot, does not start: whether zoo.cfg says it or the
// command line, and however the key is spelled.
func TestProtectionIsNotIgnored(t *testing.T) {
	for key, wayOut := range map[string]string{
		"enforce.auth.enabled":           "also set enforce.auth.schemes",
		"sessionRequireClientSASLAuth":   "specify a JAAS file",
		"quorum.auth.serverRequireSasl":  "needs quorum.auth.enableSasl=true and quorum.auth.learnerRequireSasl=true",
		"quorum.auth.learnerRequireSasl": "needs quorum.auth.enableSasl=true",
		"ssl.clientAuth":                 "replace clientPort with secureClientPort, or remove this line",
	} {
		on, off := "=true", "=False"
		if key == "ssl.clientAuth" {
			on, off = "=need", "=none"
		}
		_, _, err := read(t, files{"zoo.cfg": base + key + on})
		require.ErrorContains(t, err, "zoo.cfg:3: "+key+": ")
		require.ErrorContains(t, err, wayOut)
		_, _, err = read(t, files{"zoo.cfg": base}, "zookeeper."+key+on)
		require.ErrorContains(t, err, "-Dzookeeper."+key+": ")
		_, _, err = read(t, files{"zoo.cfg": base + key + off}, "zookeeper."+key+on)
		require.NoError(t, err, "a line of zoo.cfg overrides %s of the command line", key)
	}
	for _, line := range []string{"zookeeper.sslQuorum=true", "sslquorum=true", "sessionRequireClientSaslAuth=yes", "enforce.auth.Enabled=1", "quorum.auth.enableSASL=true"} {
		_, _, err := read(t, files{"zoo.cfg": base + line})
		require.ErrorContains(t, err, "remove this line", line)
	}
	_, _, err := read(t, files{"zoo.cfg": base}, "quorum.auth.serverRequireSasl=true")
	require.ErrorContains(t, err, "-Dquorum.auth.serverRequireSasl: ")
}

func TestNearMissOfASecurityKey(t *testing.T) {
	const tls = "secureClientPort=2281\n"
	for line, want := range map[string]string{
		"sslQorum=true": "sslQuorum", "sslQuourm=true": "sslQuorum", "ssl.quorum=true": "sslQuorum", "zookeeper.sslQorum=true": "sslQuorum",
		"enforce.auth.enable=true": "enforce.auth.enabled", "enforceAuthEnabled=true": "enforce.auth.enabled",
		"quorum.auth.serverRequiresSasl=true": "quorum.auth.serverRequireSasl", "admin.needsClientAuth=true": "admin.needClientAuth",
		"audit.enabled=true": "audit.enable", "ssl.crls=true": "ssl.crl", "ssl.cipherSuites=x": "ssl.ciphersuites",
	} {
		_, _, err := read(t, files{"zoo.cfg": base + tls + line})
		require.ErrorContains(t, err, "misspelled security setting: use "+want+",", line)
	}
	for _, define := range []string{"zookeeper.enforce.auth.enable=true", "sslQorum=true"} {
		_, _, err := read(t, files{"zoo.cfg": base}, define)
		require.ErrorContains(t, err, "misspelled security setting", define)
	}
	for _, line := range []string{"sslQorum=false", "ssl.quorum.cipherSuites=x", "ssl.provider=x", "quorum.auth.timeout=5", "sslQuorumReloadCertFiles=true"} {
		_, _, err := read(t, files{"zoo.cfg": base + tls + line})
		require.NoError(t, err, line)
	}
}

// Clients can be made to authenticate, by SASL or otherwise.
func TestRequiredAuth(t *testing.T) {
	const file = "java.security.auth.login.config=/etc/jaas.conf\n"
	for lines, want := range map[string][]string{
		"sessionRequireClientSASLAuth=true\n" + file:                                                                    {"sasl"},
		"enforce.auth.enabled=true\nenforce.auth.schemes=sasl, digest\n" + file:                                         {"sasl", "digest"},
		"enforce.auth.enabled=true\nenforce.auth.schemes=digest":                                                        {"digest"},
		"enforce.auth.schemes=digest":                                                                                   nil,
		"sessionRequireClientSASLAuth=true\nenforce.auth.enabled=true\n" + file:                                         {"sasl"},
		"sessionRequireClientSASLAuth=true\nauthProvider.x=org.apache.zookeeper.server.auth.SASLAuthenticationProvider": {"sasl"},
	} {
		cfg, _, err := read(t, files{"zoo.cfg": base + lines})
		require.NoError(t, err, lines)
		require.Equal(t, want, cfg.RequireAuth, lines)
	}
	for lines, want := range map[string]string{
		"enforce.auth.enabled=true\nenforce.auth.schemes=sasl": "zoo.cfg:4: enforce.auth.schemes: no client can authenticate with sasl",
		"enforce.auth.enabled=true\nenforce.auth.schemes=foo":  `zoo.cfg:4: enforce.auth.schemes: no client can authenticate with "foo"`,
	} {
		_, _, err := read(t, files{"zoo.cfg": base + lines})
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "\n", "it is said once")
	}
	cfg, _, err := read(t, files{"zoo.cfg": base + "superUser=a\nsuperUser.2=b\nsasl.serverconfig=ZK\nletAnySaslUserDoX=x\nallowSaslFailedClients=true\n" +
		"SASLAuthenticationProvider.superPassword=secret"}, "java.security.auth.login.config=/j")
	require.NoError(t, err)
	require.Equal(t, sasl.Settings{
		File: "/j", Section: "ZK", SuperPassword: "secret", SuperUsers: []string{"a", "b"}, AnyUser: "x", AllowFailed: true,
	}, cfg.Login)
	require.NotContains(t, cfg.LogValue().String(), "secret}")
	require.Contains(t, cfg.LogValue().String(), "SuperPassword:(secret)")
}

// Names of users who log in with Kerberos are made as ZooKeeper's settings say.
func TestKerberosKeys(t *testing.T) {
	cfg, _, err := read(t, files{"zoo.cfg": base + "kerberos.removeRealmFromPrincipal=true\nsecurity.auth_to_local=RULE:[1:$1] DEFAULT"},
		"zookeeper.kerberos.removeHostFromPrincipal=true", "java.security.krb5.conf=/k")
	require.NoError(t, err)
	require.Equal(t, sasl.Settings{RemoveHost: true, RemoveRealm: true, NameRules: "RULE:[1:$1] DEFAULT", KerberosFile: "/k"}, cfg.Login)
	_, _, err = read(t, files{"zoo.cfg": base + "security.auth_to_local=RULE:[1:$2]"})
	require.ErrorContains(t, err, "zoo.cfg:3: security.auth_to_local: \"$2\" in the rule")
}

// Servers log in to each other as ZooKeeper's settings say.
func TestLinkLogin(t *testing.T) {
	const (
		servers = "initLimit=5\nsyncLimit=2\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
		on      = "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true\n"
		file    = "java.security.auth.login.config=/j"
	)
	disk := files{"zoo.cfg": base + servers + on + "quorum.auth.learner.saslLoginContext=Me\nquorum.auth.server.saslLoginContext=They\nquorum.auth.kerberos.servicePrincipal=zk/_HOST\nquorum.cnxn.threads.size=20", "data/myid": "1"}
	cfg, warnings, err := read(t, disk, file)
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Equal(t, sasl.ServerSettings{Enabled: true, LogIn: true, Required: true, UserSection: "Me", Section: "They", ServicePrincipal: "zk/_HOST"}, cfg.LinkLogin)
	_, _, err = read(t, disk)
	require.ErrorContains(t, err, "zoo.cfg:8: quorum.auth.enableSasl: needs credentials: set java.security.auth.login.config")
	_, _, err = read(t, files{"zoo.cfg": base + servers + "quorum.auth.enableSasl=maybe", "data/myid": "1"}, file)
	require.ErrorContains(t, err, "zoo.cfg:8: quorum.auth.enableSasl: ")
}

// What TLS cannot do as it is told is a fault, once it is switched on.
func TestTLSFaults(t *testing.T) {
	for line, want := range map[string]string{
		"ssl.clientAuth=must":            "is not one of need, want or none",
		"ssl.ocsp=true":                  "use revocation lists",
		"ssl.enabledProtocols=TLSv1.1":   "use TLSv1.2,TLSv1.3",
		"ssl.keyStore.type=BCFKS":        "convert it with keytool",
		"ssl.hostnameVerification=maybe": "neither true nor false",
	} {
		name, _, _ := strings.Cut(line, "=")
		_, _, err := read(t, files{"zoo.cfg": base + "secureClientPort=2281\n" + line})
		require.ErrorContains(t, err, "zoo.cfg:4: "+name+": ")
		require.ErrorContains(t, err, want)
		quorum := strings.Replace(line, "ssl.", "ssl.quorum.", 1)
		_, _, err = read(t, files{"zoo.cfg": base + "sslQuorum=true\n" + quorum})
		require.ErrorContains(t, err, want)
		_, _, err = read(t, files{"zoo.cfg": base + quorum})
		require.NoError(t, err, "it is not in force")
	}
}

// The keys of the audit log, with the directory that start scripts pass.
func TestAuditKeys(t *testing.T) {
	const base = "dataDir={dir}\nclientPort=2181\n"
	for text, want := range map[string]struct {
		defines []string
		on      bool
		file    string
		warning string
	}{
		"":                    {},
		"audit.enable=true\n": {on: true},
		"audit.enable=true\nauditlog.file=a.log\n":                            {defines: []string{"zookeeper.log.dir=/logs"}, on: true, file: "/logs/a.log"},
		"audit.enable=true\nauditlog.file=/b/a.log\n":                         {defines: []string{"zookeeper.log.dir=/logs"}, on: true, file: "/b/a.log"},
		"audit.enable=yes\n":                                                  {warning: "treated as false"},
		"auditlog.file=/a.log\n":                                              {file: "/a.log", warning: "has no effect without audit.enable=true"},
		"audit.enable=true\naudit.impl.class=com.example.Mine\n":              {on: true, warning: "there is no JVM"},
		"audit.enable=true\naudit.impl.class=org.apache.x.Slf4jAuditLogger\n": {on: true},
	} {
		cfg, warnings, err := read(t, files{"zoo.cfg": base + text}, want.defines...)
		require.NoError(t, err, text)
		require.Equal(t, want.on, cfg.Audit, text)
		require.Equal(t, want.file, cfg.AuditFile, text)
		if want.warning == "" {
			require.Empty(t, warnings, text)
			continue
		}
		require.Len(t, warnings, 1, text)
		require.Contains(t, warnings[0], want.warning, text)
	}
}
