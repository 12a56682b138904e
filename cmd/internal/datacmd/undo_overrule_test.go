package datacmd

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUndoOffersTheRestoreThatOverrulesAConflict(t *testing.T) {
	u := startUndoable(t, "create /o", "create /o/other 1", "create /o/cfg good", "set /o/cfg bad")
	listing := u.list("/o")
	u.do("set /o/cfg worse", "set /o/other 2")
	offer := regexp.MustCompile(`(?m)^  quoll (restore .*)$`).FindStringSubmatch(u.latest(listing).Err)
	require.NotNil(t, offer)
	require.Contains(t, u.latest(listing, "--json").Out, `"overrule":"quoll restore `)
	must(t, strings.Fields(offer[1])...)
	require.Equal(t, "good2", u.Must("get /o/cfg")+u.Must("get /o/other"))
}
