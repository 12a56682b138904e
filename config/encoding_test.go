package config_test

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/config"
	"quoll/internal/dev/texttest"
	"quoll/internal/properties"
	"quoll/internal/textfile"
)

// Neither the server nor a tool that needs the members goes on without the appended lines.
func TestAppendedUTF8IsRejected(t *testing.T) {
	dir := t.TempDir()
	zooCfg, dynamic := filepath.Join(dir, "zoo.cfg"), filepath.Join(dir, "dynamic")
	static := "dataDir=" + filepath.ToSlash(dir) + "\ndynamicConfigFile=" + filepath.ToSlash(dynamic) + "\n"
	const servers = "server.1=a:1:2;2181\nserver.2=b:1:2;2181\n"
	write := func(name, text string) { require.NoError(t, os.WriteFile(name, []byte(text), 0o600)) }
	write(filepath.Join(dir, "myid"), "1")
	for name, files := range map[string][]string{
		zooCfg:  texttest.Appended(static, "enforce.auth.enabled=true\nenforce.auth.schemes=digest\n"),
		dynamic: texttest.Appended(servers, "server.3=c:1:2;2181\n"),
	} {
		for _, file := range files {
			write(zooCfg, static)
			write(dynamic, servers)
			write(name, file)
			want := name + ":3: " + properties.ErrGarbledKey.Error()
			_, _, err := config.Read(zooCfg, nil)
			require.EqualError(t, err, want)
			for _, need := range []config.Need{config.NeedStartup, config.NeedNewEnsemble} {
				_, err = config.ReadFor(zooCfg, nil, need)
				require.EqualError(t, err, want)
			}
		}
	}
}

// Saving the server's own list in another encoding is no edit, and so requests no membership.
func TestWrittenListInAnyEncoding(t *testing.T) {
	const servers = "server.1=a:1:2;2181\nserver.2=b:1:2;2181\n"
	mark := fmt.Sprintf("# Written by the server for version 5, checksum %x\n", crc32.ChecksumIEEE([]byte(servers)))
	for _, file := range texttest.Saved(mark + servers) {
		cfg, _, err := read(t, files{
			"zoo.cfg": "dataDir={dir}\ndynamicConfigFile={dir}/dynamic\n", "myid": "1", "dynamic": file,
		})
		require.NoError(t, err)
		require.Equal(t, config.Written{Version: 5}, cfg.Written)
	}
}

// If the UTF-16 part lacks its final newline, the appended setting would continue the last comment.
func TestUTF8AppendedToAnOpenLineIsRejected(t *testing.T) {
	for _, file := range texttest.UTF16("dataDir=/d\r\nclientPort=2181\r\n# end") {
		zooCfg := filepath.Join(t.TempDir(), "zoo.cfg")
		require.NoError(t, os.WriteFile(zooCfg, []byte(file+"\nenforce.auth.enabled=true\n"), 0o600))
		_, _, err := config.Read(zooCfg, nil)
		require.ErrorContains(t, err, textfile.ErrLineEnd.Error())
	}
}
