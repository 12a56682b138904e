package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/log/datafiles"
)

// A member whose configuration names no servers goes on with those that it remembers, unless it is not the same server any more.
func TestLastServers(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	with := func(lines string) (Config, []Warning, error) {
		return Read(write("zoo.cfg", "dataDir="+dir+"\nclientPort=2181\n"+lines), nil)
	}
	alone := func(why string) {
		cfg, _, err := with("")
		require.NoError(t, err)
		require.True(t, cfg.Standalone(), why)
	}
	write("myid", "2")
	member, _, err := with("server.1=s1:1:2\nserver.2=0.0.0.0:3:4\nserver.3=s3:1:2\ngroup.1=1:2:3\nweight.3=2")
	require.NoError(t, err)
	l := DynamicList{Version: 7, Self: 2, Servers: member.Servers, Groups: member.Groups, Weights: member.Weights}
	require.NoError(t, l.Remember(&member))

	for _, lines := range []string{"", "standaloneEnabled=false", "dynamicConfigFile=" + write("empty", ""), "server.1=localhost:2888:3888"} {
		cfg, warnings, failed := with(lines)
		require.NoError(t, failed, lines)
		require.Equal(t, member.Servers, cfg.Servers)
		require.Equal(t, member.Groups, cfg.Groups)
		require.Equal(t, 2, cfg.Weights[3])
		require.Equal(t, Written{Version: 7}, cfg.Written, "it is no wish")
		require.Contains(t, fmt.Sprint(warnings), "this server stays a member")
	}
	cfg, _, err := with("standaloneEnabled=false\nserver.2=s2:1:2")
	require.NoError(t, err)
	require.Len(t, cfg.Servers, 1, "the operator's list counts")

	text := fileText(t, filepath.Join(dir, datafiles.LastServers))
	for now, then := range map[string]string{
		"myid=2": "myid=1", `host="`: `host="x`, `dataDir="`: `dataDir="/x`, "sslQuorum=false": "sslQuorum=true", "Sasl=false": "Sasl=true",
	} {
		write(datafiles.LastServers, strings.Replace(text, now, then, 1))
		_, _, err = with("")
		require.ErrorContains(t, err, then)
	}
	write(datafiles.LastServers, text[:len(text)-3])
	alone("a damaged file does not count")
	_, warnings, _ := with("standaloneEnabled=false")
	require.Contains(t, fmt.Sprint(warnings), "is not as the server wrote it")

	write(datafiles.LastServers, text)
	anew := write("newensemble", "")
	alone("the operator wants it")
	require.NoError(t, os.Remove(anew))

	l.Servers = l.Servers[1:2]
	require.NoError(t, l.Remember(&member))
	alone("the others have left")
}

// A member may start with a list that omits it, and a copy of its directory may not.
func TestOmittedVoterConsents(t *testing.T) {
	dir := t.TempDir()
	read := func(id, lines string) (Config, error) {
		file := filepath.Join(dir, "zoo.cfg")
		require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), []byte(id), 0o600))
		require.NoError(t, os.WriteFile(file, []byte("dataDir="+dir+"\nclientPort=2181\nstandaloneEnabled=false\nserver.1=s1:1:2\n"+lines), 0o600))
		cfg, _, err := Read(file, nil)
		cfg.SetDefaults()
		return cfg, err
	}
	_, err := read("2", "")
	require.ErrorContains(t, err, "no server.2 line", "it has never been a member")
	member, err := read("2", "server.2=s2:3:4\nserver.3=s3:1:2")
	require.NoError(t, err)
	require.NoError(t, (&DynamicList{Version: 7, Self: 2, Servers: member.Servers}).Remember(&member))
	require.False(t, member.DataIsCopy())

	leaving, err := read("2", "")
	require.NoError(t, err)
	self, _ := leaving.Self()
	require.Equal(t, ServerSpec{ID: 2, Host: "s2", LinkPort: 3, ElectionPort: 4, Observer: true}, self)

	_, err = read("3", "")
	require.ErrorContains(t, err, "no server.3 line")
	copied, err := read("3", "server.3=s3:1:2")
	require.NoError(t, err)
	require.True(t, copied.DataIsCopy())
}
