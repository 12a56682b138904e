// Package defects shows that the harness can fail. It lists servers with a deliberate bug, either a
// mutant from jepsen/mutants or an unsafe configuration, each with a workload and faults under
// which clients notice it. It also lists correct servers, which must pass.
//
// A defect is data. The runner (jepsen/defects/run, `make defects`) builds each server with a
// compiler overlay and tests it with package campaign.
package defects

import "quoll/jepsen/mutants"

// Defect is a server that violates a guarantee or, if Honest is set, a correct one.
type Defect struct {
	Name     string
	What     string
	Mutant   string         // an ID from jepsen/mutants, or empty
	Edits    []mutants.Edit // in addition to the mutant's
	Config   []string       // lines for zoo.cfg
	Workload string
	Nemesis  []string
	Rate     float64
	Strict   bool // check plain reads for linearizability
	Honest   bool
}

// lazyDisk keeps unsynced writes in the process's memory, so that killing the process has the
// effect of a power loss. It also slows down fsync, which the harness's own disks finish at once.
var lazyDisk = []mutants.Edit{{
	File: "log/vfs/os.go",
	Old: `type osFile struct{ *os.File }
`,
	New: `type osFile struct{ *os.File }

type span struct {
	at int64
	b  []byte
}

var lazy = struct {
	sync.Mutex
	spans map[string][]span
}{spans: map[string][]span{}}

func (f osFile) WriteAt(b []byte, at int64) (int, error) {
	lazy.Lock()
	defer lazy.Unlock()
	lazy.spans[f.Name()] = append(lazy.spans[f.Name()], span{at, append([]byte(nil), b...)})
	return len(b), nil
}

func (f osFile) flush() error {
	lazy.Lock()
	defer lazy.Unlock()
	for _, s := range lazy.spans[f.Name()] {
		if _, err := f.File.WriteAt(s.b, s.at); err != nil {
			return err
		}
	}
	delete(lazy.spans, f.Name())
	return nil
}

func (f osFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	lazy.Lock()
	defer lazy.Unlock()
	for _, s := range lazy.spans[f.Name()] {
		from, to := max(s.at, at), min(s.at+int64(len(s.b)), at+int64(len(b)))
		if from < to {
			clear(b[n:max(n, int(from-at))])
			copy(b[from-at:to-at], s.b[from-s.at:to-s.at])
			n = max(n, int(to-at))
		}
	}
	if n == len(b) {
		err = nil
	}
	return n, err
}

func (f osFile) Truncate(size int64) error { return errors.Join(f.flush(), f.File.Truncate(size)) }
`,
}, {
	File: "log/vfs/os.go",
	Old:  `	info, err := f.Stat()`,
	New: `	lazy.Lock()
	end := int64(0)
	for _, s := range lazy.spans[f.Name()] {
		end = max(end, s.at+int64(len(s.b)))
	}
	lazy.Unlock()
	info, err := f.Stat()
	if err == nil && info.Size() < end {
		return end, nil
	}`,
}, {
	File: "log/vfs/os.go",
	Old:  `func (f osFile) Sync() error { return dataSync(f.File) }`,
	New: `func (f osFile) Sync() error {
	time.Sleep(20 * time.Millisecond) // like a spinning disk, so that a kill can hit unsynced data
	return errors.Join(f.flush(), dataSync(f.File))
}`,
}, {
	File: "log/vfs/os.go",
	Old:  `	"path/filepath"`,
	New: `	"path/filepath"
	"sync"
	"time"`,
}}

// All returns the defects, followed by the correct servers.
func All() []Defect { return append(append([]Defect(nil), broken...), honest...) }

var broken = []Defect{
	{
		Name: "stale-reads", What: "nothing: plain reads are wrongly expected to be linearizable",
		Workload: "registers", Nemesis: []string{"pause", "slow-net"}, Strict: true,
	},
	{
		Name: "no-fsync", What: "forceSync=no", Config: []string{"forceSync=no"},
		Workload: "set", Nemesis: []string{"power-loss-all"},
	},
	{
		Name: "no-versions", What: "setData ignores the version", Edits: []mutants.Edit{{
			File: "tree/prep.go",
			Old: `	if !versionMatches(q.Version, n.version) {
		return wire.BadVersion
	}
	if string(q.Path) == configPath {`,
			New: `	if string(q.Path) == configPath {`,
		}}, Workload: "counter",
	},
	{
		Name: "ephemerals-stay", What: "closing a session forgets its first ephemeral", Edits: []mutants.Edit{{
			File: "tree/prep.go",
			Old:  `	paths := p.ephemeralsOf(id, s)`,
			New: `	paths := p.ephemeralsOf(id, s)
	if len(paths) > 0 {
		paths = paths[1:]
	}`,
		}, {
			File: "tree/apply.go", // or this assertion would stop the server before a client notices
			Old:  `r.panicInconsistent(nil, "session has ephemerals that the txn does not list")`,
			New:  `return`,
		}}, Workload: "ephemeral", Nemesis: []string{"clients"},
	},
	{
		Name: "early-expiry", What: "sessions expire after a quarter of their timeout", Edits: []mutants.Edit{{
			File: "replica/leader.go",
			Old:  `ticksOf(r.Session.TimeoutMs, tickMs)`,
			New:  `ticksOf(r.Session.TimeoutMs/4, tickMs)`,
		}}, Workload: "ephemeral", Nemesis: []string{"clients"},
	},
	{Name: "M1", Mutant: "M1", Edits: lazyDisk, Workload: "set", Nemesis: []string{"kill-all"}},
	{Name: "M4", Mutant: "M4", Workload: "registers", Nemesis: []string{"isolate-leader", "pause-leader"}},
	{Name: "M11", Mutant: "M11", Workload: "ephemeral", Nemesis: []string{"pause", "clients"}},
	{Name: "M12a", Mutant: "M12a", Workload: "watch", Nemesis: nil},
	{Name: "M12b", Mutant: "M12b", Workload: "watch", Nemesis: nil},
	{Name: "M13a", Mutant: "M13a", Workload: "registers", Nemesis: []string{"slow-net", "pause"}},
	{Name: "M30", Mutant: "M30", Workload: "mixed", Nemesis: []string{"kill"}},
	{Name: "M34", Mutant: "M34", Workload: "register", Nemesis: []string{"slow-net"}},
	{
		// With fast failover, the leader also steps down when it learns that a quorum has left it.
		Name: "M23", Mutant: "M23", Config: []string{"quoll.fastFailover=false"},
		Workload: "registers", Nemesis: []string{"isolate-leader"},
	},
	{Name: "M17b", Mutant: "M17b", Workload: "mixed", Nemesis: []string{"isolate-leader", "pause-leader"}},
}

var honest = []Defect{
	{Name: "honest-disks", What: "nothing", Workload: "set", Nemesis: []string{"durability"}, Honest: true},
	{Name: "honest", What: "nothing", Workload: "registers", Nemesis: []string{"kill", "isolate-leader", "pause"}, Honest: true},
	{
		Name: "honest-power", What: "nothing: every kill is a power loss, and fsync is on", Edits: lazyDisk,
		Workload: "set", Nemesis: []string{"kill-all", "kill"}, Honest: true,
	},
}
