package compare

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"quoll/cmd/internal/load"
	"quoll/cmd/internal/null"
	"quoll/cmd/internal/table"
)

// limits runs a workload of writes on ensembles that only do the I/O of replication. No real system
// on this machine can be much faster.
func (c *comparison) limits(w workload) error {
	if row := c.result.Row(w.row); row == nil || !row.Cost {
		return nil
	}
	for _, system := range []table.System{table.NullAppending, table.NullOverwriting} {
		if err := c.limit(w, system); err != nil {
			return fmt.Errorf("%s: %w", system, err)
		}
	}
	return nil
}

func (c *comparison) limit(w workload, system table.System) error {
	dir, err := os.MkdirTemp(c.dir, "null-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	o := c.workloadOptions(w, 0)
	o.Timeout, o.Seed = servingTimeout, 1
	for i := range c.Servers {
		args := []string{"null", "--log", filepath.Join(dir, fmt.Sprint(i)), fmt.Sprint("--overwrite=", system == table.NullOverwriting)}
		if i > 0 {
			args = append(args, "--leader", o.Servers[0])
		}
		address, stop, failed := null.Start(c.Program, args...)
		if failed != nil {
			return failed
		}
		defer stop()
		o.Servers = append(o.Servers, address)
	}
	slices.Reverse(o.Servers) // a lone writer uses a follower, as it usually does in a real ensemble
	c.awaitQuiet()
	report, _, err := load.Run(c.ctx, o)
	if err == nil {
		c.addRun(w.row, system, report)
	}
	return err
}
