package container

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
)

func TestFilesInTheWrongEncoding(t *testing.T) {
	for name, c := range map[string]struct{ env, text, more string }{
		bitnamiConfig:  {anonymous, "snapCount=9\r\n", "sslQuorum=true"},
		bitnamiJavaEnv: {anonymous, "A=1\r\n", "JVMFLAGS=-Dzookeeper.sslQuorum=true"},
		"/run/secret":  {"ZOO_SERVER_PASSWORDS_FILE=/run/secret", "old\r\n", "secret"},
	} {
		for want, files := range map[string][]string{
			textfile.Advice:            texttest.Appended(c.text, c.more),
			textfile.ErrBinary.Error(): texttest.Unmarked(c.text),
		} {
			for _, file := range files {
				_, err := scene{env: c.env, files: map[string]string{name: file}}.decide(t)
				require.ErrorContains(t, err, want, name)
			}
		}
	}
}

// The file is not run, but the server must not start without the security that it asks for.
func TestJavaEnvDemandsInAnyEncoding(t *testing.T) {
	for _, file := range texttest.Saved("# TLS\rJVMFLAGS='-Dzookeeper.sslQuorum=true'\r") {
		p, err := scene{env: anonymous, files: map[string]string{bitnamiJavaEnv: file}}.decide(t)
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(p.demands), "sslQuorum")
	}
}

func TestSummaryHidesPasswordsOfAnyJAASFile(t *testing.T) {
	const env = "JVMFLAGS=-Djava.security.auth.login.config=/jaas -Djute.maxbuffer=424242"
	for _, file := range texttest.Saved(`Server { DigestLoginModule required user_a="${jute.maxbuffer}"; };`) {
		p, err := scene{env: env, files: map[string]string{"/jaas": file}}.decide(t)
		require.NoError(t, err)
		require.Contains(t, p.Summary(), "-Djute.maxbuffer=(hidden)")
	}
}
