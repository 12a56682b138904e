package textfile

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
)

func TestCheckLine(t *testing.T) {
	for _, line := range []string{"", " \u00a0", "a", "#設定", "Főtanúsítvány", "沃通 根证书", "───"} {
		require.NoError(t, CheckLine(line), line)
	}
	for _, line := range []string{"設定", "\t設定 ", "‣設定\ufffd"} {
		require.ErrorIs(t, CheckLine(line), ErrStrayLine, line)
	}
}

func TestCheckLastLine(t *testing.T) {
	require.NoError(t, CheckLastLine(""))
	require.NoError(t, CheckLastLine("設定\na\n"))
	require.ErrorIs(t, CheckLastLine("a\r設定\n\n"), ErrStrayLine)
	for _, file := range texttest.Appended("a=1\r\n", "# dätä\nsslQuorum=true\n") {
		text, err := Decode([]byte(file))
		require.NoError(t, err)
		require.ErrorIs(t, CheckLastLine(text), ErrStrayLine)
	}
}

func TestExplain(t *testing.T) {
	require.NoError(t, Explain(nil, "設定"))
	require.Equal(t, io.EOF, Explain(io.EOF, "“quoted”"))
	require.ErrorIs(t, Explain(io.EOF, "a設定"), io.EOF)
	require.ErrorContains(t, Explain(io.EOF, "a設定"), Advice)
}
