package sasl

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// What ZooKeeper's KerberosName and its handler make of the same.
func TestNames(t *testing.T) {
	for _, c := range []struct {
		rules, principal   string
		full, noHost, bare string // as it is; without the host; without host and realm
	}{
		{"", "bob@HERE", "bob@HERE", "bob@HERE", "bob"},
		{"DEFAULT", "zk/zoo1@HERE", "zk/zoo1@HERE", "zk@HERE", "zk"},
		{"DEFAULT", "bob@THERE", "bob@THERE", "bob@THERE", "bob@THERE"},
		{"RULE:[1:$1] DEFAULT", "bob@THERE", "bob@THERE", "bob@THERE", "bob"},
		{"RULE:[2:$1;$2](^zk;zoo.*$)s/^.*$/admin/\nDEFAULT", "zk/zoo1@HERE", "admin/zoo1@HERE", "admin@HERE", "admin"},
		{"RULE:[2:$1;$2](^zk;zoo$)s/^.*$/admin/ DEFAULT", "zk/zoo1@HERE", "zk/zoo1@HERE", "zk@HERE", "zk"},
		{"RULE:[1:$1@$0](.*@THERE)s/@.*//", "bob@THERE", "bob@THERE", "bob@THERE", "bob"},
		{"RULE:[1:$1@$0]", "bob@HERE", "bob@HERE", "bob@HERE", "bob@HERE"},
		{"RULE:[1:$1]s/b/p/g", "bob@HERE", "pop@HERE", "pop@HERE", "pop"},
		{"RULE:[1:$1]s/b/p/", "bob@HERE", "pob@HERE", "pob@HERE", "pob"},
		{`RULE:[1:$1]s/(b)(o)/$2$1\$/`, "bob@HERE", "ob$b@HERE", "ob$b@HERE", "ob$b"},
	} {
		n, err := ParseNames(c.rules)
		require.NoError(t, err, c.rules)
		n.DefaultRealm = "HERE"
		for i, want := range []string{c.full, c.noHost, c.bare} {
			n.RemoveHost, n.RemoveRealm = i > 0, i > 1
			got, err := n.user(c.principal)
			require.NoError(t, err)
			require.Equal(t, want, got, "%q of %s, %d parts removed", c.rules, c.principal, i)
		}
	}
	n, err := ParseNames("")
	require.NoError(t, err)
	for _, principal := range []string{"a/b/c@HERE", "a@b@c", "a"} {
		_, err = n.user(principal)
		require.ErrorContains(t, err, "has more than two components")
	}
	for _, rules := range []string{"nonsense", "DEFAULT RULE:[1:$2]", "RULE:[1:$]", "RULE:[1:$1]([)", "RULE:[1:$1](a(?!b))"} {
		_, err = ParseNames(rules)
		require.Error(t, err, rules)
	}
}
