package campaign

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"quoll/jepsen/cluster"
	"quoll/jepsen/nemesis"
)

func isMove(kind string) bool { return kind == nemesis.Upgrade || kind == nemesis.Downgrade }

// upgrade is the cluster.Launcher of a run with Options.UpgradeFrom. It starts each server from one
// of two binaries.
type upgrade struct {
	old, current *launcher
	upgraded     []atomic.Bool // by server; probes read it concurrently
	installed    []bool        // by server: whether its files are those for the current binary
	version      string        // of the current binary, once a server has reported it
}

// newUpgrade returns an upgrade that ends at current. It fails unless a move would have an effect.
func newUpgrade(from *Target, current *launcher, servers int) (*upgrade, error) {
	target, def := *current.target, *current.def
	target.Command = from.Command
	def.binary = from.definition().binary
	old := *current // shares the record of the servers that have been initialized
	old.target, old.def = &target, &def
	old.serves = func(ctx context.Context, v *variables) error { return current.serves(ctx, v) }
	u := &upgrade{old: &old, current: current, upgraded: make([]atomic.Bool, servers), installed: make([]bool, servers)}

	// The current binary first runs during the workload, where its absence would violate SERVE.
	if binary := current.def.binary; filepath.IsAbs(binary) {
		if _, err := os.Stat(binary); err != nil {
			return nil, fmt.Errorf("campaign: the binary to upgrade to: %w", err)
		}
	}
	sample := &cluster.Node{ID: 1, Servers: make([]cluster.Endpoint, servers)}
	before, errBefore := old.command(sample)
	after, errAfter := current.command(sample)
	if errBefore == nil && errAfter == nil && slices.Equal(before, after) && len(u.differingFiles(sample)) == 0 {
		return nil, errors.New("campaign: an upgrade would change neither the start command nor a file: " +
			"name two different binaries, and use .Binary in a target file")
	}
	return u, nil
}

// differingFiles returns the names of a server's files whose contents depend on the binary.
func (u *upgrade) differingFiles(n *cluster.Node) (names []string) {
	for name, t := range u.current.def.files {
		before, _ := u.old.variables(n).expand(t) // Prepare reports errors
		after, _ := u.current.variables(n).expand(t)
		if before != after {
			names = append(names, name)
		}
	}
	return names
}

func (u *upgrade) setUpgraded(server int, upgraded bool) { u.upgraded[server].Store(upgraded) }

func (u *upgrade) launcher(n *cluster.Node) *launcher {
	if u.upgraded[n.ID-1].Load() {
		return u.current
	}
	return u.old
}

// Prepare implements cluster.Launcher. After a move, it rewrites the files that name the binary.
func (u *upgrade) Prepare(n *cluster.Node) ([]string, error) {
	if upgraded := u.upgraded[n.ID-1].Load(); upgraded != u.installed[n.ID-1] {
		for _, name := range u.differingFiles(n) {
			if err := os.RemoveAll(filepath.Join(n.Dir, name)); err != nil {
				return nil, err
			}
		}
		u.installed[n.ID-1] = upgraded
	}
	return u.launcher(n).Prepare(n)
}

// Ready implements cluster.Launcher.
func (u *upgrade) Ready(ctx context.Context, n *cluster.Node) error {
	return u.launcher(n).Ready(ctx, n)
}

// Leads implements cluster.Launcher.
func (u *upgrade) Leads(ctx context.Context, n *cluster.Node) bool {
	return u.launcher(n).Leads(ctx, n)
}

// learnVersion asks the upgraded servers for their version, unless it is known. u may be nil.
func (u *upgrade) learnVersion(ctx context.Context, c *cluster.Cluster) {
	if u == nil {
		return
	}
	for i := range u.upgraded {
		if u.upgraded[i].Load() && (u.version == "" || u.version == unknownVersion) {
			u.version = u.current.target.version(ctx, c.Servers()[i])
		}
	}
}

// versions describes both binaries, given the version of the old one. u may be nil.
func (u *upgrade) versions(old string) string {
	if u == nil || u.version == "" || (old == unknownVersion && u.version == unknownVersion) {
		return old
	}
	return old + " to " + u.version
}

// planUpgrade validates Options.UpgradeFrom and adds the fault that it implies.
func (o *Options) planUpgrade() error {
	switch {
	case o.UpgradeFrom == nil:
	case o.Target.Addresses != nil || o.UpgradeFrom.Addresses != nil:
		return errors.New("campaign: an upgrade needs servers that the run starts")
	case o.UpgradeFrom.Name != o.Target.Name:
		return fmt.Errorf("campaign: cannot upgrade from %s to %s: the targets may differ only in their binary",
			o.UpgradeFrom.Name, o.Target.Name)
	case !slices.Contains(o.Nemesis, nemesis.Upgrade):
		o.Nemesis = append(slices.Clip(o.Nemesis), nemesis.Upgrade)
	}
	return nil
}

// mixedFaults counts, by kind, the faults that took effect while both binaries were in use. For a
// single server, it counts those since the first upgrade.
func (r *Result) mixedFaults() map[string]int {
	count := map[string]int{}
	upgraded := 0
	moved := false
	for i := range r.Faults {
		switch f := &r.Faults[i]; {
		case f.Failed:
		case f.Kind == nemesis.Upgrade:
			upgraded++
			moved = true
		case f.Kind == nemesis.Downgrade:
			upgraded--
		case tookEffect(f) && ((upgraded > 0 && upgraded < r.Options.Servers) || (moved && r.Options.Servers == 1)):
			count[f.Kind]++
		}
	}
	return count
}

// unmixed returns the reason, if any, why the other faults of the run say nothing about its upgrade.
func (r *Result) unmixed() []string {
	others := slices.ContainsFunc(r.Kinds, func(kind string) bool { return !isMove(kind) })
	if r.Options.UpgradeFrom == nil || !others || len(r.mixedFaults()) > 0 {
		return nil
	}
	return []string{"no other fault took effect during the upgrade"}
}

// upgradeCoverage is the part of coverage that concerns an upgrade.
func (r *Result) upgradeCoverage() (tested, untested []string) {
	if r.Options.UpgradeFrom == nil {
		return nil, nil
	}
	var done []string
	count := r.mixedFaults()
	for _, kind := range nemesis.Names() {
		if count[kind] > 0 {
			done = append(done, fmt.Sprintf("%s (%d)", kind, count[kind]))
		}
	}
	if done != nil {
		tested = []string{"faults during the upgrade: " + strings.Join(done, ", ")}
	}
	if _, n, _ := r.attempts(nemesis.Downgrade); n == 0 {
		untested = []string{"a return to the old binary (fault " + nemesis.Downgrade + ")"}
	}
	return tested, untested
}
