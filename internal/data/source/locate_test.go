package source

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/datadir"
	"quoll/internal/data/layout"
	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
	"quoll/log"
)

// used returns directories that a server has opened.
func used(t *testing.T, dataDir, logDir string) datadir.Place {
	l, _, err := log.Open(log.Options{SnapDir: dataDir, Dir: logDir, Server: 1, Alone: true, Autocreate: true, SegmentBytes: 4096})
	require.NoError(t, err)
	require.NoError(t, l.Close())
	return datadir.Place{Dir: dataDir, LogDir: logDir}
}

func TestLocate(t *testing.T) {
	top := t.TempDir()
	at := func(name string) string { return filepath.Join(top, name) }
	want := used(t, at("data"), at("log"))
	// Saved on Windows, and not valid for a server: there is no myid.
	text := "\ufeffserver.1=a:1:2\r\nserver.2=b:1:2\r\ndataDir = " + at("data") + "/ \r\ndataLogDir=" + at("log") + "\r\n"
	require.NoError(t, os.WriteFile(at("zoo.cfg"), []byte(text), 0o600))
	for _, name := range []string{"data", "log", "zoo.cfg"} {
		for _, locate := range []func(string, string) (Location, error){Locate, Destination} {
			l, err := locate(at(name), "")
			require.NoError(t, err)
			require.Equal(t, want, l.Place, name)
		}
	}
	require.NoError(t, os.Symlink(at("data"), at("link")))
	l, err := Locate(at("link"), "")
	require.NoError(t, err)
	require.Equal(t, want.LogDir, l.LogDir)

	require.NoError(t, os.CopyFS(at("copy"), os.DirFS(at("data"))))
	_, err = Destination(at("copy"), "")
	require.ErrorIs(t, err, layout.ErrLogElsewhere, "a copy must not lead to the original's log")
	_, err = Destination(at("copy"), at("copy-log"))
	require.NoError(t, err)
	_, err = Destination(at("data"), at("typo"))
	require.ErrorContains(t, err, "omit --log-dir")

	require.NoError(t, os.RemoveAll(at("log")))
	used(t, at("other"), at("log"))
	_, err = Destination(at("data"), "")
	require.ErrorContains(t, err, "belongs to another server")

	for _, dir := range []string{"relative", `"` + at("quoted") + `"`, at("$HOME"), at("new") + " # comment"} {
		require.NoError(t, os.WriteFile(at("zoo.cfg"), []byte("dataDir="+dir), 0o600))
		_, err = Destination(at("zoo.cfg"), "")
		require.ErrorContains(t, err, "not a plain absolute path")
	}
	for _, name := range []string{at("missing.cfg"), Stdio} {
		_, err = Destination(name, "")
		require.Error(t, err)
	}
}

func TestZooCfgWithoutByteOrderMark(t *testing.T) {
	name := filepath.Join(t.TempDir(), "zoo.cfg")
	require.NoError(t, os.WriteFile(name, []byte(texttest.Unmarked("dataDir=/data\n")[0]), 0o600))
	_, err := Locate(name, "")
	require.ErrorIs(t, err, textfile.ErrBinary)
}
