package search

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCommandWithoutEventsGetsALane(t *testing.T) {
	var out strings.Builder
	Diagram(&out, []Step{{Command: "B x"}}, 0)
	require.Equal(t, "      A   B\n   1  │   ●  B x\n", out.String())
}
