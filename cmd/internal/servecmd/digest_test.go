package servecmd

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/term"

	"quoll/cmd/internal/cli"
	"quoll/cmd/internal/clitest"
	"quoll/internal/dev/texttest"
)

func TestDigest(t *testing.T) {
	// printf super:test | openssl dgst -sha1 -binary | base64
	const line = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=\n"
	for _, input := range append(texttest.Saved("test\r\n"), "test", "test\n", "test\r\n\r\n") {
		require.Equal(t, clitest.Result{Out: line}, clitest.Invoke(t, input, "digest"), "%q", input)
	}
	longest := strings.Repeat("x", maxPassword)
	for _, input := range texttest.Saved(longest + "\r\n") {
		require.Zero(t, clitest.Invoke(t, input, "digest").Code)
	}
	require.Contains(t, clitest.Invoke(t, texttest.Unmarked("test")[0], "digest").Err, "byte order mark")
	require.Contains(t, clitest.Invoke(t, texttest.Appended("old\n", "secret")[0], "digest").Err, "UTF-8 was probably")
	for _, input := range []string{
		"", "\n", "secret\nsecret\n", "secret \n", "secr\xe9t", longest + "x",
		"secret" + strings.Repeat("\n", 3*maxPassword) + "x",
	} {
		r := clitest.Invoke(t, input, "digest")
		require.Equal(t, cli.ExitFailure, r.Code, "%q", input)
		require.Empty(t, r.Out)
		require.NotContains(t, r.Err, "secret")
	}

	r := clitest.Invoke(t, "test", "digest", "--algorithm", "SHA-256")
	file := clitest.ZooCfg(t, "dataDir=.\nclientPort=2181\nDigestAuthenticationProvider.digestAlg=SHA-256\n"+r.Out)
	checked := clitest.Invoke(t, "", "serve", "--check", file)
	require.Zero(t, checked.Code)
	require.NotContains(t, checked.Err, "superDigest")
	require.NotEqual(t, line, r.Out)
	require.Equal(t, cli.ExitUsage, clitest.Invoke(t, "test", "digest", "--algorithm", "CRC").Code)
}

// Some editors leave the last line of a file unterminated.
func TestDigestAppendsALineOfItsOwn(t *testing.T) {
	const line = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=\n"
	for before, want := range map[string]string{"": line, "dataDir=/data": "dataDir=/data\n" + line} {
		name := filepath.Join(t.TempDir(), "zoo.cfg")
		require.NoError(t, os.WriteFile(name, []byte(before), 0o600))
		out, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
		require.NoError(t, err)
		digest := digestCmd{Algorithm: "SHA1"}
		require.NoError(t, digest.Run(&cli.Console{Ctx: t.Context(), In: strings.NewReader("test"), Out: out}))
		require.NoError(t, out.Close())
		after, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Equal(t, want, string(after))
	}
}

func TestPasswordOnTerminal(t *testing.T) {
	for keys, want := range map[string]string{"secret\rsecret\r": "", "secret\rsecrte\r": "differ", "secret\rsec\x03": "interrupted"} {
		var screen strings.Builder
		password, err := askTwice(term.NewTerminal(struct {
			io.Reader
			io.Writer
		}{strings.NewReader(keys), &screen}, ""))
		require.NotContains(t, screen.String(), "sec")
		if want == "" {
			require.NoError(t, err)
			require.Equal(t, "secret", string(password))
		} else {
			require.ErrorContains(t, err, want)
		}
	}
}
