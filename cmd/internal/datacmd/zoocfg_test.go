package datacmd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// Every data tool takes the server's -D flags, and needs no setting that is unrelated to the data.
func TestToolsShareOneReader(t *testing.T) {
	for extra, define := range map[string]string{
		"sessionRequireClientSASLAuth=true":   "-Djava.security.auth.login.config=jaas.conf",
		"tickTime=soon\nssl.clientAuth=\\u12": "-Djute.maxbuffer=4194304",
	} {
		h, out := newHost(t), t.TempDir()
		h.run(t, "create /a kept")
		cfg := clitest.ZooCfg(t, clitest.ReadFile(t, filepath.Dir(h.zooCfg), filepath.Base(h.zooCfg))+extra)
		r := clitest.Invoke(t, "", "fsck", cfg)
		require.Zero(t, r.Code, r.Err)
		require.Contains(t, r.Err, "warning: "+cfg)
		must(t, "recover", "--dry-run", cfg)
		for _, args := range [][]string{
			{"fsck", cfg},
			{"inspect", cfg},
			{"purge", cfg},
			{"backup", cfg, out + "/backup"},
			{"archive", "--once", cfg, out + "/archive"},
			{"export", "--format=zookeeper", cfg, out + "/zk"},
			{"import", "--dry-run", "--log-dir", out + "/zk", out + "/zk"},
			{"recover", "--yes", cfg},
			{"restore", "--aside", out + "/backup", cfg},
		} {
			must(t, append(args, define)...)
		}
		require.Equal(t, []string{"kept"}, h.run(t, "get /a"))
	}
}

func TestRecoverNeedsValidMembers(t *testing.T) {
	dir := t.TempDir()
	text := "clientPort=2181\ndataDir=" + dir + "\nserver.1=a:1:2\nserver.2=b:1:2\n"
	fails(t, "myid", "recover", "--yes", clitest.ZooCfg(t, text))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("1"), 0o600))
	for line, want := range map[string]string{
		"server.3=c": "server.3", "group.1=9": "group", "dataLogDir=$LOG": "variable", "dynamicConfigFile=none": "none",
	} {
		fails(t, want, "recover", "--yes", clitest.ZooCfg(t, text+line))
	}
}
