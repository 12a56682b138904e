package tree_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/wire"
	"quoll/tree"
	"quoll/zab"
)

// Which subjects may be in a list is as Java 17 sees it, but for the empty one.
func TestSubjects(t *testing.T) {
	rules := tree.NewRules(tree.Options{X509: true})
	for id, want := range map[string]wire.Code{
		"CN=a": 0, "cn=a,O=b": 0, "1.2.3=a": 0, "OID.1.2.3=a": 0, "CN=a;O=b": 0, "CN=a+UID=b": 0, "CN=": 0, `CN="a,b"`: 0, `CN=a\,b`: 0,
		"EMAILADDRESS=a": 0, "SERIALNUMBER=1": 0, "CN = a": 0, "CN=#0c0161": 0, "CN=bob,OU=a b,1.2.840.113549.1.9.1=#16056140622e63": 0,
		"": wire.InvalidACL, "a": wire.InvalidACL, "foo=a": wire.InvalidACL, "CN=a,": wire.InvalidACL, "E=a": wire.InvalidACL,
		"CN=a;foo=b": wire.InvalidACL, "CN=a+foo=b": wire.InvalidACL, "CN=a,foo=b": wire.InvalidACL,
		"CN=a,,O=b": wire.InvalidACL, "CN=#zz": wire.InvalidACL, `CN=a"b`: wire.InvalidACL, `CN="a`: wire.InvalidACL, `CN="a"b`: wire.InvalidACL,
	} {
		acl := []wire.ACL{{Perms: wire.PermRead, Scheme: "x509", ID: id}}
		_, code := rules.FixUp(acl, nil)
		require.Equal(t, want, code, id)
		_, code = tree.NewRules(tree.Options{}).FixUp(acl, nil)
		require.Equal(t, wire.InvalidACL, code, "without TLS nobody has a certificate")
		require.Equal(t, id != "", rules.Check(acl, wire.PermRead, []zab.AuthID{{Scheme: "x509", ID: id}}), "an empty subject matches no ACL")
		require.False(t, rules.Check(acl, wire.PermRead, []zab.AuthID{{Scheme: "x509", ID: id + "x"}, {Scheme: "sasl", ID: id}}))
	}
	who := []zab.AuthID{{Scheme: "ip", ID: "1.2.3.4"}, {Scheme: "x509", ID: "CN=a"}}
	acl, code := rules.FixUp([]wire.ACL{{Perms: wire.PermAll, Scheme: "auth"}}, who)
	require.Equal(t, wire.OK, code)
	require.Equal(t, []wire.ACL{{Perms: wire.PermAll, Scheme: "x509", ID: "CN=a"}}, acl)
}

func FuzzSubject(f *testing.F) {
	f.Add(`CN="a,b" + O=\,c;2.5=#00`)
	rules := tree.NewRules(tree.Options{X509: true})
	f.Fuzz(func(t *testing.T, id string) {
		_, code := rules.FixUp([]wire.ACL{{Perms: 1, Scheme: "x509", ID: id}}, nil)
		require.True(t, code == wire.OK || code == wire.InvalidACL)
	})
}
