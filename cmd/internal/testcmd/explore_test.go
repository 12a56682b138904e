package testcmd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

func TestExploreExitCodes(t *testing.T) {
	dir := t.TempDir()
	explore := func(args ...string) int {
		return clitest.Invoke(t, "", append([]string{"explore", "--out", dir}, args...)...).Code
	}
	for args, code := range map[string]int{
		"--list": 0, "broadcast --set crashes=0,writes=1": 0, "unsafe-quorums": 1,
		"nothing": 2, "broadcast --set crash=1": 2, "recovery --for 1ms": 3,
	} {
		require.Equal(t, code, explore(strings.Fields(args)...), args)
	}
	require.Equal(t, 1, explore(filepath.Join(dir, "unsafe-quorums-violation.trace")))
}
