package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/pprof/profile"

	"quoll/cmd/internal/bench/load"
	"quoll/cmd/internal/bench/table"
	"quoll/jepsen/cluster"
)

// profileTimeout is how long a server may take to write a profile.
const profileTimeout = 30 * time.Second

// profileDir returns where the servers of a Quoll build write profiles, or "" if a stage takes none
// of them. home is the directory of those servers.
func (c *comparison) profileDir(s stage, system table.System, home string) string {
	timesLoop := func(w workload) bool { return c.timesLoop(w) && slices.Contains(s.rows, w.loopRow) }
	switch {
	case system == table.Quoll && c.Profile != "":
		return c.Profile
	case timesLoop(clickHouseWorkload) || slices.ContainsFunc(workloads, timesLoop):
		return home
	}
	return ""
}

// profile profiles servers until done is called: all of Quoll's if Options.Profile is set, and
// otherwise the given ones, if they are of a Quoll build.
func (c *comparison) profile(e *ensemble, o *load.Options, servers ...int) (done func()) {
	if c.Profile != "" && e.system == table.Quoll && !o.Gap {
		servers = nil
		for i := range e.Size() {
			servers = append(servers, i)
		}
		c.profiles++
		mix := o.Mix
		if o.Churn {
			mix = churnWorkload.row
		}
		c.progress("profile %d of each server: %s, %d x %d", c.profiles, mix, o.Conns, o.Inflight)
	}
	if e.profileDir == "" || len(servers) == 0 {
		return func() {}
	}
	for _, i := range servers {
		e.profiles[e.Pid(i)]++
		e.Profile(i)
	}
	return func() {
		for _, i := range servers {
			e.Profile(i)
		}
		// The servers need a moment to write it, and are killed at the end of the stage.
		_ = pause(c.ctx, time.Second)
	}
}

// lastProfile returns a server's latest CPU profile, once it is complete.
func (e *ensemble) lastProfile(ctx context.Context, server int) (p *profile.Profile, err error) {
	pid := e.Pid(server)
	file := filepath.Join(e.profileDir, fmt.Sprintf("quoll-%d-%d.cpu.pprof", pid, e.profiles[pid]))
	ctx, cancel := context.WithTimeout(ctx, profileTimeout)
	defer cancel()
	late := cluster.Await(ctx, file, func() bool {
		var data []byte
		data, err = os.ReadFile(file)
		if err == nil {
			p, err = profile.ParseData(data)
		}
		return err == nil
	})
	return p, errors.Join(late, err)
}
