package testcmd

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

func TestLabCommand(t *testing.T) {
	site, file := t.TempDir(), filepath.Join(t.TempDir(), "my.scenario")
	refused := func(message string, args ...string) {
		code, _, errs := clitest.Do(t, append([]string{"lab"}, args...)...)
		require.Equal(t, 1, code)
		require.Contains(t, errs, message)
	}
	refused("run `make lab`")
	refused("run `make lab`", "--site", site)
	require.NoError(t, os.WriteFile(filepath.Join(site, "engine.wasm.gz"), []byte("engine"), 0o600))
	refused("my.scenario", "--site", site, file)
	require.NoError(t, os.WriteFile(file, make([]byte, mostLabFile+1), 0o600))
	refused("up to 1 MiB", "--site", site, file)

	require.NoError(t, os.WriteFile(file, []byte("before"), 0o600))
	lab := clitest.Begin(t, "lab", "--site", site, file)
	url := lab.Await(lab.Out, `(http://127\.0\.0\.1:\d+/)#file`)[1]
	require.NoError(t, os.WriteFile(file, []byte("edited"), 0o600))
	for path, content := range map[string]string{"engine.wasm.gz": "engine", "file": "edited"} {
		res, err := http.Get(url + path)
		require.NoError(t, err)
		body, err := io.ReadAll(res.Body)
		require.NoError(t, err)
		require.NoError(t, res.Body.Close())
		require.Equal(t, content, string(body))
	}
	require.Zero(t, lab.End())
}
