//go:build zookeeper

package clienttest

import (
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
)

// The tests of the client and the recipes also pass against Apache ZooKeeper, whose jars are in
// $ZOOKEEPER_LIB. They take real time there, hence -short.
func TestAgainstZooKeeper(t *testing.T) {
	lib := os.Getenv("ZOOKEEPER_LIB")
	require.NotEmpty(t, lib, "ZOOKEEPER_LIB")
	command := func(zooCfg string) []string { // the tests expect empty containers to stay
		return slices.Insert(cluster.ZooKeeper(lib)(zooCfg), 1, "-Dznode.container.checkIntervalMs=3600000")
	}
	zk, err := cluster.Start(cluster.Options{
		Dir: t.TempDir(), Size: 1, Command: command, Extra: []string{"extendedTypesEnabled=true", "forceSync=no"},
	})
	require.NoError(t, err)
	defer zk.Close()
	require.NoError(t, zk.AwaitServing(t.Context()))
	tests := exec.CommandContext(t.Context(), "go", "test", "-count=1", "quoll/client", "quoll/client/recipe", "-short")
	tests.Env = append(os.Environ(), "ZOOKEEPER_SERVER="+zk.Servers()[0])
	out, err := tests.CombinedOutput()
	require.NoError(t, err, "%s", out)
}
