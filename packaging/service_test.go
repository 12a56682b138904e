package packaging_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The unit must not delete a temporary dataDir, make the boot wait for a quorum, or leave the audit
// log without a directory.
func TestService(t *testing.T) {
	text, err := os.ReadFile("quoll.service")
	require.NoError(t, err)
	for _, deletes := range []string{"PrivateTmp", "RemoveIPC", "DynamicUser"} {
		require.NotContains(t, string(text), "\n"+deletes+"=")
	}
	require.Subset(t, strings.Split(string(text), "\n"), []string{
		"DefaultDependencies=no", "Conflicts=shutdown.target", "Before=shutdown.target", "LogsDirectory=quoll",
	})
}
