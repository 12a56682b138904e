package campaign

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/cluster"
	"quoll/jepsen/nemesis"
)

// Few servers claim to survive a rollback, so no group has it, and with them no matrix.
func TestRollbackMustBeNamed(t *testing.T) {
	c, err := cluster.Start(cluster.Options{Dir: t.TempDir(), Size: 3, Command: func(string) []string { return []string{"true"} }})
	t.Cleanup(c.Close)
	require.NoError(t, err)
	available, _ := nemesis.Available(c, nemesis.Options{})
	require.Contains(t, available, nemesis.DiskRollback)
	for seed := range uint64(20) {
		b := &execution{Servers: 3, Seed: seed, def: &definition{}, cluster: c, res: &Result{}}
		for _, name := range Groups {
			require.NotContains(t, b.group(name, &nemesis.Options{}), nemesis.DiskRollback, name)
		}
	}
}
