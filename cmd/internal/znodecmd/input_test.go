package znodecmd

import (
	"io"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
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
