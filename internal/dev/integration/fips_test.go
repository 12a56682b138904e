package integration

import (
	"crypto/fips140"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/stretchr/testify/require"

	"quoll"
	"quoll/internal/server"
	"quoll/kerberos"
	"quoll/log/vfs"
	"quoll/sasl"
	"quoll/secure"
	"quoll/transport/backup"
	"quoll/transport/memnet"
	"quoll/transport/wire"
	"quoll/tree"
)

const strictFIPS = "fips140=only"

// TestStrictFIPS runs itself in a new process, because Go reads the mode only at startup.
func TestStrictFIPS(t *testing.T) {
	if !fips140.Enforced() {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestStrictFIPS$", "-test.v")
		cmd.Env = append(os.Environ(), "GODEBUG="+strictFIPS)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), "--- PASS: TestStrictFIPS/SHA-256")
		return
	}
	t.Run("routes", testRoutesInStrictFIPS)
	t.Run("configurations", testConfigurationsInStrictFIPS)
	t.Run("SHA-256", func(t *testing.T) {
		onRealClock(t, func(c *quoll.Config) { c.DigestAlg = "SHA-256" }, func(e *ensemble) {
			e.session(0).requireOK(1, wire.OpAuth, auth("digest", "bob:password"))
		})
	})
}

// onRealClock runs f with a standalone server. FIPS mode draws its entropy from the clock's jitter,
// which a bubble does not have.
func onRealClock(t *testing.T, adjust func(*quoll.Config), f func(e *ensemble)) {
	e := &ensemble{t: t, ctx: t.Context(), net: memnet.New(), adjust: adjust}
	e.disks, e.servers = []*vfs.Mem{vfs.NewMem()}, []*server.Server{nil}
	e.start(0)
	defer e.stop(0)
	require.NoError(t, e.servers[0].AwaitServing(e.ctx))
	f(e)
}

func testRoutesInStrictFIPS(t *testing.T) {
	k, keytabFile := kdc{keytab.New()}, filepath.Join(t.TempDir(), "keytab")
	var superDigest string
	fips140.WithoutEnforcement(func() {
		superDigest = tree.GenerateDigest("", "super:test")
		require.NoError(t, k.keys.AddEntry("zookeeper/zoo", "HERE", "secret", time.Unix(1, 0), 1, etypeID.AES256_CTS_HMAC_SHA1_96))
	})
	keys, err := k.keys.Marshal()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(keytabFile, keys, 0o600))
	jaas := loginFile(t, `Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="`+keytabFile+
		`" principal="zookeeper/zoo@HERE"; DigestLoginModule required user_bob=bobsecret; };`)
	var log logRecorder
	adjust := func(c *quoll.Config) {
		withAdmin(c)
		c.Login.File, c.Login.KerberosFile = jaas, "/none"
		c.SuperDigest, c.ZnodeBrowser, c.Logger = superDigest, true, log.logger()
	}

	for route, try := range map[string]func(e *ensemble){
		"digest": func(e *ensemble) {
			e.session(0).refuses(wire.AuthFailed, 1, wire.OpAuth, auth("digest", "bob:password"))
		},
		"DIGEST-MD5": func(e *ensemble) {
			code, _ := e.session(0).token([]byte{})
			require.Equal(e.t, wire.AuthFailed, code)
		},
		"Kerberos": func(e *ensemble) {
			var token []byte
			fips140.WithoutEnforcement(func() { _, token, err = kerberos.NewLogin(k.ticket(e.t, "ann")) })
			require.NoError(e.t, err)
			code, _ := e.session(0).token(token)
			require.Equal(e.t, wire.AuthFailed, code)
		},
		"admin server": func(e *ensemble) {
			code, _ := e.getAs("super:test", 0, "/commands/snapshot")
			require.Contains(e.t, []int{http.StatusUnauthorized, http.StatusForbidden}, code)
		},
		"znode browser": func(e *ensemble) {
			r, err := e.probe().Post("http://super:test@"+e.servers[0].AdminAddr()+"/znode?path=/", "", nil)
			require.NoError(e.t, err)
			require.NoError(e.t, r.Body.Close())
			require.NotEqual(e.t, http.StatusOK, r.StatusCode)
		},
		"backup": func(e *ensemble) {
			c := e.raw(0)
			c.send(backup.AppendRequest(nil, "super:test"))
			response, _ := io.ReadAll(c.nc)
			require.Contains(e.t, string(response), "only the super user")
		},
	} {
		onRealClock(t, adjust, func(e *ensemble) {
			require.Len(e.t, log.with(strictFIPS), 2, "errors at startup, for the super user and the JAAS users")
			try(e)
			require.Eventually(e.t, func() bool { return strings.Contains(log.all(), strictFIPS) }, time.Minute, time.Millisecond, route)
			log.with("")
			e.session(0).requireOK(1, wire.OpCreate, create("/after", "", 0))
		})
	}
}

func testConfigurationsInStrictFIPS(t *testing.T) {
	k := newKeys(t)
	jks := filepath.Join(k.dir, "trust.jks")
	fips140.WithoutEnforcement(func() {
		store, err := k.ca.TrustJKS("password")
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(jks, store, 0o600))
	})
	start := func(adjust func(*quoll.Config)) error {
		cfg := quoll.Config{
			DataDir: "/data", ClientAddress: "s1:2181", MyID: 1, FS: vfs.NewMem(), Network: memnet.New().Host("s1"),
			Servers: []quoll.ServerSpec{
				{ID: 1, Host: "s1", LinkPort: 2888, ElectionPort: 3888}, {ID: 2, Host: "s2", LinkPort: 2888, ElectionPort: 3888},
			},
			LinkTLS: true, LinkCertificates: k.settings("server"),
		}
		adjust(&cfg)
		s, err := server.Start(t.Context(), cfg)
		if err == nil {
			crash(s)
		}
		return err
	}

	jaas := loginFile(t, linkSections)
	require.NoError(t, start(func(c *quoll.Config) { c.Login.File, c.LinkLogin.Enabled = jaas, true }))
	require.ErrorContains(t, start(func(c *quoll.Config) {
		c.Login.File, c.LinkLogin = jaas, sasl.ServerSettings{Enabled: true, LogIn: true}
	}), strictFIPS)
	require.ErrorContains(t, start(func(c *quoll.Config) {
		c.LinkCertificates.TrustStore = secure.Store{Location: jks, Password: "password"}
	}), strictFIPS)

	// The halves of SASL that no configuration above reaches.
	_, err := sasl.NewLogin(sasl.ForClients, "bob", "secret", "c").Next([]byte(`nonce="n"`))
	require.ErrorContains(t, err, strictFIPS)
	_, err = kerberos.NewPeerLogin(kerberos.Ticket{}, "1-2").Next(nil)
	require.ErrorContains(t, err, strictFIPS)
	_, _, err = new(kerberos.Service).BeginPeer("1-2", "n").Next(nil)
	require.ErrorContains(t, err, strictFIPS)
}
