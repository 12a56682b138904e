package ops

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/transport/peers"
	"quoll/zab/membership"
)

func TestCompareList(t *testing.T) {
	const text = "server.1=a:1:2:participant;a:3\nserver.2=b:1:2:participant\nserver.3=c:1:2:observer\nversion=1"
	for _, c := range []struct{ old, edited, want string }{
		{"", "", peers.ListMatches},
		{"=a:", "=0.0.0.0:", peers.ListMatches},
		{";a:3", "", peers.ListMatches},
		{"b:1:2", "nat:11:12", peers.ListHasOtherAddresses},
		{";a:3", ";nat:3", peers.ListHasOtherAddresses},
		{";a:3", ";a:4", peers.ListDiffers},
		{"observer", "participant", peers.ListDiffers},
		{"server.3=c:1:2:observer\n", "", peers.ListDiffers},
	} {
		configured, err := membership.Parse([]byte(strings.Replace(text, c.old, c.edited, 1)))
		require.NoError(t, err)
		require.Equal(t, c.want, compareList(configured, []byte(text)), c)
		require.Empty(t, compareList(configured, nil))
	}
}
