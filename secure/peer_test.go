package secure

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// lookup is the DNS of these tests, whose connections come from 127.0.0.1.
func lookup(_ context.Context, host string) ([]string, error) {
	switch {
	case strings.HasPrefix(host, "here"):
		return []string{"10.0.0.1", "127.0.0.1"}, nil
	case strings.HasPrefix(host, "there"):
		return []string{"10.0.0.2"}, nil
	default:
		return nil, errors.New("no such host")
	}
}

// certify writes a certificate to peer.pem. names is the common name followed by the alternative names.
func (w *world) certify(t *testing.T, a *Authority, names string, usage ...x509.ExtKeyUsage) {
	all := strings.Fields(names)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: all[0]}, NotBefore: start, NotAfter: start.Add(year), ExtKeyUsage: usage}
	for _, name := range all[1:] {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	id, err := sign(template, a)
	require.NoError(t, err)
	cert, key, err := id.PEM()
	require.NoError(t, err)
	w.put("peer.pem", cert, key)
}

func members() []string { return []string{"gone.member", "here.member", "there.member", "10.0.0.9"} }

func TestWhoIsAdmittedAsAPeer(t *testing.T) {
	w, a := newWorld(), newAuthority(t, "ours")
	w.trust(t, "trust", a)
	w.issue(t, a, "server", "127.0.0.1")
	clientOnly := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	for name, c := range map[string]struct {
		names, host, refusal string
		usage                []x509.ExtKeyUsage
		setting              string
	}{
		"member":                          {names: "x here.member", host: "here.member"},
		"member that announces nothing":   {names: "x *.member", host: "0.0.0.0"},
		"member from elsewhere":           {names: "x there.member", host: "there.member", refusal: "set ssl.clientHostnameVerification=false"},
		"member that does not resolve":    {names: "x gone.member", host: "gone.member", refusal: "no such host"},
		"member's address from elsewhere": {names: "x 10.0.0.9", host: "10.0.0.9", refusal: `not for "127.0.0.1"`},
		"member behind NAT":               {names: "x there.member", host: "there.member", setting: "clientHostnameVerification"},
		"host where addresses count":      {names: "x here.member", host: "here.member", setting: "allowReverseDnsLookup", refusal: "not for"},
		"address where addresses count":   {names: "x 127.0.0.1", host: "here.member", setting: "allowReverseDnsLookup"},
		"common name beside an address":   {names: "here.member 10.9.9.9", host: "here.member"},
		"common name beside a name":       {names: "here.member other", host: "here.member", refusal: "not for"},
		"source address":                  {names: "x 127.0.0.1", host: "new"},
		"another address":                 {names: "x 10.0.0.1", host: "here", refusal: "not for"},
		"announced host":                  {names: "x other here", host: "here"},
		"announced host by wildcard":      {names: "x *.east", host: "here.east"},
		"own line is 0.0.0.0":             {names: "x here", host: "0.0.0.0"},
		"host that is elsewhere":          {names: "x there", host: "there", refusal: `"there" resolves to 10.0.0.2`},
		"host that does not resolve":      {names: "x new", host: "new", refusal: "no such host"},
		"host not in the certificate":     {names: "x there", host: "here", refusal: "not for"},
		"reverse DNS":                     {names: "x localhost", host: "127.0.0.1", refusal: "not for"},
		"client at the source address":    {names: "x 127.0.0.1", host: "127.0.0.1", usage: clientOnly, refusal: "only for clients"},
		"client on a member's host":       {names: "x here.member", host: "here.member", usage: clientOnly, refusal: "only for clients"},
		"no verification":                 {names: "x", host: "new", setting: "hostnameVerification"},
		"client without verification":     {names: "x", host: "new", setting: "hostnameVerification", usage: clientOnly, refusal: "only for clients"},
	} {
		t.Run(name, func(t *testing.T) {
			w.certify(t, a, c.names, c.usage...)
			peer := w.open(t, ForLinks, stores("peer.pem", "trust"))
			_ = peer.SetHost(c.host) // it dials even if it should not have started
			s := stores("server.pem", "trust")
			if c.setting != "" {
				_, err := s.Set(c.setting, "false")
				require.NoError(t, err)
			}
			for _, mixed := range []bool{false, true} {
				server := &Network{Carrier: tcp{}, Credentials: w.open(t, ForLinks, s), Hosts: members, PlainToo: mixed}
				err := talk(t, &Network{Carrier: tcp{}, Credentials: peer}, server)
				if c.refusal == "" {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, c.refusal)
				}
			}
		})
	}
}

// A restarted pod is admitted as soon as DNS has its new address, even while lookups of other
// members hang. Its old address stops counting just as soon.
func TestSourceIsResolvedForEachConnection(t *testing.T) {
	w, a := newWorld(), newAuthority(t, "ours")
	w.trust(t, "trust", a)
	w.certify(t, a, "x *.member")
	c := w.open(t, ForLinks, stores("peer.pem", "trust"))
	cert := c.state.Load().pairs[0].Leaf
	synctest.Test(t, func(t *testing.T) {
		for _, address := range []string{"10.0.0.2", "10.0.0.3", "10.0.0.2"} {
			c.world.Lookup = func(ctx context.Context, host string) ([]string, error) {
				if host == "there.member" {
					return []string{address}, nil
				}
				<-ctx.Done()
				return nil, ctx.Err()
			}
			began := time.Now()
			if err := c.checkSource(cert, members(), []string{"10.0.0.3"}, ""); address == "10.0.0.3" {
				require.NoError(t, err)
				require.Zero(t, time.Since(began))
			} else {
				require.ErrorContains(t, err, `"there.member" resolves to 10.0.0.2`)
			}
			synctest.Wait()
		}
	})
}

// named is a carrier on which the dialed name resolves to 127.0.0.1.
type named struct {
	*Network
	host string
}

func (n named) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := tcp{}.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return n.Credentials.Connect(ctx, conn, n.host+":2888")
}

func TestDialedPeerMayNameItsAddress(t *testing.T) {
	w, a := newWorld(), newAuthority(t, "ours")
	w.trust(t, "trust", a)
	w.issue(t, a, "dialer", "127.0.0.1")
	dialer := named{&Network{Credentials: w.open(t, ForLinks, stores("dialer.pem", "trust"))}, "here"}
	for names, want := range map[string]bool{"x here": true, "x 127.0.0.1": true, "x 10.0.0.2": false, "x localhost": false} {
		w.certify(t, a, names)
		err := talk(t, dialer, &Network{Carrier: tcp{}, Credentials: w.open(t, ForLinks, stores("peer.pem", "trust")), Hosts: func() []string { return nil }})
		require.Equal(t, want, err == nil, "%s: %v", names, err)
	}
}

func TestOwnCertificateIsChecked(t *testing.T) {
	w, a := newWorld(), newAuthority(t, "ours")
	w.trust(t, "trust", a)
	s := stores("peer.pem", "trust")
	for _, c := range []struct {
		names, host string
		ok          bool
	}{
		{"zookeeper", "here", false},
		{"zookeeper", "new", false},
		{"x 10.0.0.2", "here", false},
		{"x here", "10.0.0.1", false},
		{"here", "here", true},
		{"x 10.0.0.1", "here", true},
		{"x 10.0.0.1", "new", true}, // DNS may not be ready
		{"zookeeper", "0.0.0.0", true},
	} {
		w.certify(t, a, c.names)
		if err := w.open(t, ForLinks, s).SetHost(c.host); c.ok {
			require.NoError(t, err, c)
		} else {
			require.ErrorContains(t, err, "ssl.hostnameVerification=false", c)
		}
		unverified := s
		unverified.Hostname = No
		require.NoError(t, w.open(t, ForLinks, unverified).SetHost(c.host))
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth} {
		w.certify(t, a, "here", usage)
		require.ErrorContains(t, w.open(t, ForLinks, s).SetHost("here"), "both serverAuth and clientAuth")
	}

	w.certify(t, a, "here")
	byAddress := s
	byAddress.SourceByName = No
	require.ErrorContains(t, w.open(t, ForLinks, byAddress).SetHost("here"), "ssl.allowReverseDnsLookup=false")
	good, c := w.files["peer.pem"], w.open(t, ForLinks, s)
	require.NoError(t, c.SetHost("here"))
	w.certify(t, a, "there")
	changed, _ := c.Refresh()
	require.False(t, changed)
	_, err := c.Refresh()
	require.ErrorContains(t, err, "the other servers would reject")

	w.put("peer.pem", w.files["peer.pem"], good)
	changed, err = c.Refresh()
	require.NoError(t, err)
	require.True(t, changed)
	require.Equal(t, "here", c.Client("x").Certificates[0].Leaf.Subject.CommonName, "of two keys, the one for this host")
}

func TestMatchName(t *testing.T) {
	for pair, want := range map[string]bool{
		"zoo1.a zoo1.a": true, "ZOO1.a zoo1.A.": true, "*.a zoo1.a": true, "zk-*.a zk-1.a": true, "*.*.a b.c.a": true,
		"zoo1.a zoo12.a": false, "*.a b.c.a": false, "*.a a": false, "*.a .a": false, "zk-*.a db-1.a": false, "ab*bc abc": false, "* ": false,
	} {
		name, host, _ := strings.Cut(pair, " ")
		require.Equal(t, want, matchName(name, host), pair)
	}
}
