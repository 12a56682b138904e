package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A path that would be another directory than the one that is meant begins no empty tree there.
func TestMisreadDirectories(t *testing.T) {
	for value, want := range map[string]string{
		`"/var/lib/zk"`: `"/var/lib/zk" has quotes, which would be part of the name: use /var/lib/zk`,
		`'/zk'`:         `'/zk' has quotes, which would be part of the name: use /zk`,
		"~/zk":          "~/zk begins with ~, which is not expanded: use an absolute path",
		"${ZK_HOME}/d":  "${ZK_HOME}/d has a variable, which is not expanded: use an absolute path",
		"$HOME/d":       "$HOME/d has a variable, which is not expanded: use an absolute path",
	} {
		for _, key := range []string{"dataDir", "dataLogDir"} {
			t.Chdir(t.TempDir())
			text := map[string]string{"dataDir": "", "dataLogDir": "dataDir=/d\n"}[key] + key + "=" + value + "\nclientPort=2181\n"
			_, _, err := read(t, files{"zoo.cfg": text})
			require.ErrorContains(t, err, key+": "+want)

			require.NoError(t, os.MkdirAll(value, 0o755))
			_, warnings, err := read(t, files{"zoo.cfg": text})
			require.NoError(t, err, "the data of a server that has run with it are there")
			require.Contains(t, warnings[0], want+"; using the existing directory with that literal name")
		}
	}
	_, warnings, err := read(t, files{"zoo.cfg": "dataDir=/costs/$5/it's/a~b\nclientPort=2181\n"})
	require.NoError(t, err)
	require.Empty(t, warnings)
}

// A relative path finds its data only from where the server was started before.
func TestRelativeDirectories(t *testing.T) {
	home := t.TempDir()
	t.Chdir(home)
	text := "dataDir=zk/data\nclientPort=2181\n"
	_, warnings, err := read(t, files{"zoo.cfg": text})
	require.NoError(t, err)
	require.Equal(t, []string{"zoo.cfg:1: dataDir: zk/data is relative to the working directory and resolves to " +
		filepath.Join(home, "zk/data") + ": use an absolute path"}, warnings)

	f := files{"zoo.cfg": text, "zk/data/snapshot.0000010000000001": ""}
	_, _, err = read(t, f)
	require.ErrorContains(t, err, filepath.Join(home, "zk/data")+" does not exist, but zk/data does; use an absolute path")

	require.NoError(t, os.MkdirAll("zk/data", 0o755))
	_, _, err = read(t, f)
	require.NoError(t, err)

	_, warnings, err = read(t, files{"zoo.cfg": "dataDir=./zk\nclientPort=2181\n"})
	require.NoError(t, err)
	require.Empty(t, warnings, "with a dot it is meant")
}
