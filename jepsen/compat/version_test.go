package compat

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// olderThan reports whether a version of ZooKeeper, such as 3.10.0, precedes major.minor.
func olderThan(version string, major, minor int) bool {
	got := make([]int, 2)
	if _, err := fmt.Sscanf(version, "%d.%d", &got[0], &got[1]); err != nil {
		panic(fmt.Sprintf("ZooKeeper's version %q does not begin with two numbers: %v", version, err))
	}
	return slices.Compare(got, []int{major, minor}) < 0
}

func TestOlderThan(t *testing.T) {
	for version, want := range map[string]bool{
		"3.4.14": true, "3.8.4": true, "3.9.0": false, "3.10.0": false, "4.0.0": false,
	} {
		require.Equal(t, want, olderThan(version, 3, 9), version)
	}
}
