package znodecmd

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/transport/wire"
)

// The shells have parsers of their own. Only data may be empty there.
func TestVerbsRefuseEmptyValues(t *testing.T) {
	for _, e := range verbs() {
		_, parser := e.parser(&cli.OutputFlags{})
		check := func(v *kong.Value, words ...string) {
			traced, err := kong.Trace(parser, words)
			require.NoError(t, err)
			require.Equal(t, v.Name == "data", traced.Error == nil, "shell: %s %q", e.Name, words)

			s := newSession(&cli.Console{Err: &bytes.Buffer{}}, cli.Target{})
			s.zk = true
			_, _, err = s.parseZK(append([]string{e.Name}, words...))
			require.Equal(t, v.Name == "data", err == nil, "zkcli: %s %q: %v", e.Name, words, err)
		}
		var valid []string
		for _, argument := range parser.Model.Positional {
			valid = append(valid, map[bool]string{true: "world:anyone:r", false: "/a"}[argument.Name == "acl"])
		}
		for i, argument := range parser.Model.Positional {
			check(argument, slices.Replace(slices.Clone(valid), i, i+1, "")...)
		}
		for _, flag := range parser.Model.Flags {
			if !flag.IsBool() {
				check(flag.Value, append([]string{"--" + flag.Name, ""}, valid...)...)
				check(flag.Value, append([]string{"--" + flag.Name + "="}, valid...)...)
			}
		}
	}
}

func TestAnUnsetVariableChangesNothing(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	s.Must("create -p /tenants/a")
	t.Setenv("QUOLL_SERVER", s.Server)
	before := s.Must("dump /tenants/")
	for _, line := range []string{
		`delete -r /tenants/`, `deleteall /tenants/`, `set /tenants/ x`, `set "" x`, `create /tenants/b/`,
		`setAcl -R /tenants/ world:anyone:r`, `create /tenants/b secret ""`, `create --acl "" /tenants/b secret`,
	} {
		words, _, _, _ := shellWords(line)
		require.Equal(t, cli.ExitUsage, clitest.Invoke(t, "", words...).Code, line)
		for _, frontEnd := range []string{"shell", "zkcli", "txn"} {
			require.NotZero(t, clitest.Invoke(t, line, frontEnd).Code, "%s: %s", frontEnd, line)
		}
	}
	for _, line := range []string{
		"delete /a", "zkcli deleteall /", "shell", "txn", "lock --wait=0 /b", "register /b c",
	} {
		r := clitest.Invoke(t, "delete /a", strings.Fields("--server="+s.Server+"/tenants/ "+line)...)
		require.NotZero(t, r.Code, line)
		require.Contains(t, r.Err, `the chroot "/tenants/" ends in a slash`, line)
	}
	_, znodes, _ := strings.Cut(before, "\n") // the header has the time
	require.Contains(t, s.Must("dump /tenants"), znodes)
	require.Equal(t, "a\n", (&clitest.Shell{T: t, Server: s.Server + "/tenants/"}).Must("ls /"))
}

func TestBytesStayAsTyped(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	t.Setenv("QUOLL_SERVER", s.Server)
	const line = "set /a Z\xfcrich"
	s.Must("create /a")
	for _, command := range []string{line, "zkcli " + line, "zkcli", "shell", "txn"} {
		s.Must("set /a old")
		require.Zero(t, clitest.Invoke(t, line, strings.Fields(command)...).Code, command)
		require.Equal(t, "Z\xfcrich", s.Must("get /a"), command)
	}
	s.Must("create --auth=digest:bob:\xef\xe0 /secret x auth::cdrwa")
	require.Contains(t, s.Run("get --auth=digest:bob:\xe4\xf0 /secret").Err, "not allowed")
}

func TestACLWithASubject(t *testing.T) {
	for _, subject := range []string{
		"CN=app", "CN=app,OU=ops,O=example", "CN=app, O=example", `CN=app,O=Example\, Inc.`, `CN=a\\`,
		"CN=a:r,O=b", "CN=a,1.2.840.113549.1.9.1=#1603",
	} {
		want := []wire.ACL{
			{Scheme: "x509", ID: subject, Perms: wire.PermRead},
			{Scheme: "digest", ID: "u:hash=", Perms: wire.PermRead},
			{Scheme: "x509", ID: subject, Perms: wire.PermAdmin},
		}
		text := want[0].Text() + "," + want[1].Text() + "," + want[2].Text()
		got, err := parseACL(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Equal(t, want, new(session).zkACL(text))
	}
	for _, malformed := range []string{"x509:CN=a,world:anyone:r", "x509:CN=a:r,junk", "world:anyone:r,O=b:r", ""} {
		_, err := parseACL(malformed)
		require.Error(t, err, malformed)
	}
}

// Where zkCli.sh would do something else or report success, zkcli fails and changes nothing.
func TestZKCliFailsWhenItFails(t *testing.T) {
	s := &clitest.Shell{T: t, Server: clitest.StartServer(t)}
	t.Setenv("QUOLL_SERVER", s.Server)
	s.Must("create -p /t/a")
	s.Must("set /t/a first")
	_, before, _ := strings.Cut(s.Must("dump /t"), "\n")
	for _, script := range []string{
		"delete /t/a 0", "delete /t/a x", "delete -v 1 /t/a 0", "set /t/a second 0", "set /t/a two words",
		"deleteall /t/a /t/b", "create /t/b x world:anyone:r extra", "create /t/b x world:anyone:r,junk",
		"setAcl /t world:anyone:rz", "setAcl /t world:anyone:r,junk", "setAcl -R /t junk", "addauth nothing x",
		"close\ncreate /t/b", "connect " + clitest.ClosedPort(t), "set /t/b x\nls /", "delete /t\nls /\nquit",
	} {
		require.Equal(t, cli.ExitFailure, clitest.Invoke(t, script, "zkcli").Code, script)
	}
	require.Contains(t, s.Must("dump /t"), before)

	r := clitest.Invoke(t, "# routine\ncreate /t\nget /t/b\ndeleteall /t/b\nset /t/a second 1\ndelete /t/a 2", "zkcli")
	require.Zero(t, r.Code, r.Err)
	require.Empty(t, s.Must("ls /t"))
}
