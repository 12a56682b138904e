package membership_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/zab/membership"
)

// A reconfig request takes the lines of zoo.cfg, or names the rule that excludes one.
func TestReconfigSharesTheGrammar(t *testing.T) {
	old := membership.List{Servers: []membership.Server{{ID: 1, Address: "a:1:2"}}}
	for value, c := range map[string]struct{ stored, refusal string }{
		"h:2888:3888:;2181":           {stored: "h:2888:3888:participant;0.0.0.0:2181"},
		"h:2888:3888:observer;2181;":  {stored: "h:2888:3888:observer;0.0.0.0:2181"},
		"[::1]:01:2:Observer; [::]:3": {stored: "[::1]:1:2:observer;[::]:3"},
		"h:1:2|i:1:2;3":               {refusal: "several addresses"},
		"h:1:2;3;4":                   {stored: "h:1:2:participant;0.0.0.0:3"},
		"h:1:2;;4":                    {stored: "h:1:2:participant"},
		"h:1:2;3;[x:y]:4":             {refusal: "invalid host"},
		"h\n#:1:2;3":                  {refusal: "invalid host"},
		"h:1:2;[x:y]:3":               {refusal: "invalid host"},
		"h:1:01;3":                    {refusal: "same port"},
	} {
		line, _, err := membership.ParseLine(value)
		require.NoError(t, err, value)
		require.Equal(t, line.Observer, membership.IsObserver(value), value)
		next, err := old.Change(membership.Change{Joining: []byte("2=" + value)})
		if c.refusal != "" {
			require.ErrorContains(t, err, c.refusal)
			continue
		}
		require.NoError(t, err)
		require.Contains(t, string(next.Append(nil)), "server.2="+c.stored+"\n")
	}
}
