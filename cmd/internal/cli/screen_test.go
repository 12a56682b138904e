package cli

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func onScreen(text string) string {
	var b bytes.Buffer
	Screen{&b}.Write([]byte(text))
	return b.String()
}

func TestScreen(t *testing.T) {
	require.Equal(t, "a\tb\r\nü\ufffd\n", onScreen("a\tb\r\nü\ufffd\n"))
	require.Equal(t, `\x1b[31m \x0d \x07 \u007f \u009b \x9b \u202e`, onScreen("\x1b[31m \r \a \x7f \u009b \x9b \u202e"))
}

// No control character reaches a terminal, and JSON keeps its value on the way.
func FuzzScreen(f *testing.F) {
	f.Add("\x1b]0;title\a\x7f\u009b\xc2\r\r\n\u202e\\")
	f.Fuzz(func(t *testing.T, text string) {
		shown := strings.NewReplacer("\r\n", "", "\n", "", "\t", "").Replace(onScreen(text))
		require.True(t, utf8.ValidString(shown))
		require.False(t, strings.ContainsFunc(shown, unicode.IsControl), "%q", shown)

		encoded, err := json.Marshal(text)
		require.NoError(t, err)
		require.JSONEq(t, string(encoded), onScreen(string(encoded)))
	})
}
