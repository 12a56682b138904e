package packaging_test

import (
	"os"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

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

// systemd mounts such a directory again inside the sandbox, which hides an unmount from the server.
func TestServiceSharesTheHostsMountOfTheData(t *testing.T) {
	text, err := os.ReadFile("quoll.service")
	require.NoError(t, err)
	require.NotRegexp(t, `\n(StateDirectory|ReadWritePaths|BindPaths|NoExecPaths)=`, string(text))
	require.Subset(t, strings.Split(string(text), "\n"), []string{
		"RequiresMountsFor=/var/lib/quoll", "ExecStartPre=+/usr/libexec/quoll/prepare-directory /var/lib/quoll",
	})
}

// systemd skips a time that does not exist on the night when the clocks go forward.
func TestBackupTimeExistsEveryNight(t *testing.T) {
	text, err := os.ReadFile("quoll-backup.timer")
	require.NoError(t, err)
	_, value, _ := strings.Cut(string(text), "\nOnCalendar=")
	at, err := time.Parse("15:04", strings.Fields(value)[0])
	require.NoError(t, err)

	for name := range strings.FieldsSeq(
		"America/Nuuk America/Santiago Europe/London America/New_York Pacific/Chatham Europe/Helsinki",
	) {
		zone, err := time.LoadLocation(name)
		require.NoError(t, err)
		for day := range 365 {
			night := time.Date(2025, time.January, 1+day, at.Hour(), at.Minute(), 0, 0, zone)
			require.Equal(t, at.Hour(), night.Hour(), night.String())
		}
	}
}
