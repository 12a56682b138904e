package compare

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"quoll/cmd/internal/load"
	"quoll/cmd/internal/measure"
	"quoll/cmd/internal/null"
	"quoll/cmd/internal/table"
)

// nullRow in Options.Only adds the null ensembles without a tree to the write workloads.
const nullRow = "null"

// loadNullEnsemble starts a null ensemble and puts load on it.
func (c *comparison) loadNullEnsemble(o load.Options, system table.System) (*measure.Report, error) {
	dir, err := os.MkdirTemp(c.dir, "null-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	o.Timeout, o.Seed = servingTimeout, 1
	for i := range c.Servers {
		args := []string{
			"null", "--log", filepath.Join(dir, fmt.Sprint(i)),
			fmt.Sprint("--overwrite=", system == table.NullOverwriting), fmt.Sprint("--tree=", system == table.NullWithTree),
		}
		if i > 0 {
			args = append(args, "--leader", o.Servers[0])
		}
		address, stop, failed := null.Start(c.Program, args...)
		if failed != nil {
			return nil, failed
		}
		defer stop()
		o.Servers = append(o.Servers, address)
	}
	slices.Reverse(o.Servers) // a lone writer uses a follower, as with the real systems
	c.awaitQuiet()
	report, _, err := load.Run(c.ctx, o)
	return report, err
}
