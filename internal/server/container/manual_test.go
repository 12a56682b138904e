//go:build unix

package container

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/config"
)

// oldHostCommands returns what the manual does to the data directory of a server that has moved.
func oldHostCommands(t *testing.T) (commands []string) {
	page, err := os.ReadFile("../../../docs/operate/MEMBERSHIP.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "## Move a server with its data\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, m := range regexp.MustCompile(`# On zoo3\n +(.*/var/lib/quoll.*)`).FindAllStringSubmatch(section, -1) {
		commands = append(commands, m[1])
	}
	require.Len(t, commands, 2, "one overwrites the ID, and one wipes the data")
	return commands
}

// A container writes a missing myid again, so the manual's steps must stop it in another way.
func TestOldHostOfAMovedServerCannotStart(t *testing.T) {
	for image, env := range map[string]string{
		"official":    "ZOO_MY_ID=3 | ZOO_SERVERS=server.1=a:1:2;2181 server.2=b:1:2;2181 server.3=c:1:2;2181",
		"Bitnami's":   anonymous + " | ZOO_SERVER_ID=3 | ZOO_SERVERS=a:1:2,b:1:2,c:1:2",
		"Confluent's": confluentPort + " | ZOOKEEPER_SERVER_ID=3 | " + confluentThree,
	} {
		t.Run(image, func(t *testing.T) {
			data := t.TempDir()
			start := func(conf string) error {
				h := ThisHost()
				h.Environ = append(strings.Split(env, " | "), "ZOO_CONF_DIR="+conf, "ZOO_DATA_DIR="+data, "ZOO_DATA_LOG_DIR="+data)
				p, err := Decide(h)
				require.NoError(t, err)
				require.NoError(t, p.Apply())
				_, _, err = config.Read(p.config, nil)
				return err
			}
			conf := t.TempDir()
			require.NoError(t, start(conf))

			for _, command := range oldHostCommands(t) {
				out, err := exec.CommandContext(t.Context(), "sh", "-ec", strings.ReplaceAll(command, "/var/lib/quoll", data)).CombinedOutput()
				require.NoError(t, err, "%s", out)
				const refusal = `"moved" is not a server ID`
				require.ErrorContains(t, start(conf), refusal, "the same container, after %s", command)
				require.ErrorContains(t, start(t.TempDir()), refusal, "a new container, after %s", command)
			}
		})
	}
}
