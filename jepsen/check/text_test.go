package check

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLongListsAreComparedByTheirDifference(t *testing.T) {
	var want []string
	for i := range 40 {
		want = append(want, fmt.Sprint("e", i))
	}
	got := slices.Delete(slices.Clone(want), 17, 18)
	require.Equal(t, `39 children where 40 were expected, without ["e17"]`, unequalNames(got, want))
	require.Equal(t, `40 children where 40 were expected, without ["e17"], with ["e3"] in addition`,
		unequalNames(append(got, "e3"), want))
}
