package check_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/check"
)

// The reports no longer use Picture and Applicable, but both are released API.
func TestPicture(t *testing.T) {
	b := newBuild()
	c := b.open(0)
	var page strings.Builder
	require.ErrorIs(t, check.Picture(&page, &b.History, check.Limits{}, nil, 10, nil), check.ErrNoPicture)
	b.do(c, create("/pictured", "1"))
	b.do(c, set("/pictured", "2", 0))
	h := b.done()
	require.NoError(t, check.Picture(&page, h, check.Limits{}, nil, 10, nil))
	require.Contains(t, page.String(), "/pictured")
	require.Equal(t, check.Names(), check.Applicable(h))
}
