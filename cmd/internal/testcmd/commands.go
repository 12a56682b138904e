package testcmd

import (
	"strings"

	"github.com/alecthomas/kong"

	"quoll/cmd/internal/compare"
)

// Commands are the commands of this package, in the order of the help.
type Commands struct {
	Bench   benchCmd   `cmd:"" help:"Put load on servers and measure them."`
	Compare compareCmd `cmd:"" help:"Measure Quoll, Apache ZooKeeper and etcd side by side."`
	Null    nullCmd    `cmd:"" hidden:"" help:"Answer every request at once, from nothing: what does the load generator cost?"`
	Idle    idleCmd    `cmd:"" hidden:"" help:"Open sessions that only ping."`
	Sim     simCmd     `cmd:"" help:"Run simulated ensembles under faults and check all that they promise."`
	Jepsen  jepsenCmd  `cmd:"" help:"Test an ensemble of real processes: load, faults, and a judgement of what clients saw."`
}

// Variables are what the help texts of commands refer to.
func Variables() kong.Vars { return kong.Vars{"compare_rows": strings.Join(compare.RowNames(), " ")} }
