package datafiles

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
)

func TestEveryFileIsDocumented(t *testing.T) {
	manual, err := os.ReadFile("../../docs/design/FORMATS.md")
	require.NoError(t, err)
	for _, f := range Table {
		row := fmt.Sprintf("| `%s`%s | %s |", f.Name, map[bool]string{true: " †"}[f.OfHistory], f.Dir)
		require.True(t, strings.Contains(string(manual), row), "docs/design/FORMATS.md lacks the row %s", row)
	}
}

func TestMyIDAsEditorsSaveIt(t *testing.T) {
	for _, text := range []string{"7", " 07 \r\nrest", "7\r", "\xef\xbb\xbf7\n", "\xff\xfe7\x00\n\x00", "\xfe\xff\x007"} {
		id, err := ParseMyID([]byte(text))
		require.NoError(t, err, "%q", text)
		require.EqualValues(t, 7, id.Number())
	}
	for _, text := range []string{"", "\n7", "-1", "7 8"} {
		_, err := ParseMyID([]byte(text))
		require.Error(t, err, "%q", text)
	}
}

func TestMyIDInTheWrongEncoding(t *testing.T) {
	for _, file := range texttest.Unmarked("7\n") {
		_, err := ParseMyID([]byte(file))
		require.ErrorIs(t, err, textfile.ErrBinary)
	}
	for _, file := range texttest.Appended("1", "23") {
		_, err := ParseMyID([]byte(file))
		require.ErrorContains(t, err, "is not a server ID")
	}
	for _, file := range texttest.Appended("1", "# zoo1") {
		_, err := ParseMyID([]byte(file))
		require.ErrorContains(t, err, textfile.Advice)
	}
	for _, file := range texttest.Appended("7\r\n", "# zoo7") { // later lines count in no encoding
		id, err := ParseMyID([]byte(file))
		require.NoError(t, err)
		require.EqualValues(t, 7, id.Number())
	}
}
