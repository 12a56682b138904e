package znodecmd

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
)

func TestScriptOmitsALineThatAReadErrorCuts(t *testing.T) {
	for _, end := range []error{io.EOF, syscall.ECONNRESET} {
		s := script{in: io.MultiReader(strings.NewReader("ls /\ndeleteall /app"), iotest.ErrReader(end))}
		var lines []string
		line, err := s.readLine("")
		for ; err == nil; line, err = s.readLine("") {
			lines = append(lines, line)
		}
		require.ErrorIs(t, err, end)
		if end == io.EOF { //nolint:errorlint // it is not wrapped
			require.Equal(t, []string{"ls /", "deleteall /app"}, lines)
		} else {
			require.Equal(t, []string{"ls /"}, lines)
		}
	}
}

func TestScriptEncodings(t *testing.T) {
	readAll := func(file string) (lines []string, err error) {
		for s := (script{in: strings.NewReader(file)}); ; {
			line, err := s.readLine("")
			if err != nil {
				return lines, err
			}
			lines = append(lines, line)
		}
	}
	for _, file := range texttest.Saved("#設定\r\n\ufeffset /a 設\x00定\r\n") {
		lines, err := readAll(file)
		require.ErrorIs(t, err, io.EOF)
		require.Equal(t, []string{"#設定", "set /a 設\x00定"}, lines)
	}
	for _, file := range texttest.Unmarked("# note\ndelete /a\n") {
		lines, err := readAll(file)
		require.ErrorIs(t, err, textfile.ErrBinary)
		require.Empty(t, lines)
	}
	for _, file := range texttest.Appended("create /a\r\n", "setAcl /a auth::r") {
		_, err := readAll(file)
		require.ErrorIs(t, err, textfile.ErrStrayLine)
	}
}

func TestMembersFileWithAppendedUTF8(t *testing.T) {
	name := filepath.Join(t.TempDir(), "members")
	for _, file := range texttest.Appended("server.1=a:1:2;2181\r\n", "server.2=b:1:2;2181") {
		require.NoError(t, os.WriteFile(name, []byte(file), 0o600))
		_, err := readMembers(name)
		require.ErrorContains(t, err, textfile.Advice)
	}
}
