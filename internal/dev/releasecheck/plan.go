//go:build linux

package main

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strings"
	"time"

	"quoll/jepsen/mutants"
)

// step is a piece of a campaign. An interruption loses at most one.
type step struct {
	name      string // CAMPAIGN or CAMPAIGN/PIECE
	command   string // for the shell; it names the seeds
	counts    string // a pattern for the output that says what was done; without any, the step fails
	shortened bool
}

// scope selects the campaigns and their sizes.
type scope struct {
	seed    uint64
	full    bool            // the comparison with ZooKeeper, all mutants, and the full times
	limit   time.Duration   // unless 0, it shortens the timed campaigns
	changed map[string]bool // by directory, since the latest release
}

const (
	simSeeds       = 10_000
	seedsPerStep   = 5_000
	shellSeeds     = 300
	operatorSeeds  = 200
	poisonSeeds    = 2_000
	mutantsPerStep = 50

	usualTime       = 20 * time.Minute
	fullStressTime  = time.Hour
	fullRegressTime = 30 * time.Minute
	fullSoakTime    = 90 * time.Minute
)

// firstSeed gives each commit seeds of its own, above those that the tests pin. A gate that resumes
// gets the same ones, so a failing seed cannot be escaped by trying again.
func firstSeed(commit string) uint64 {
	return (1000+uint64(crc32.ChecksumIEEE([]byte(commit))%100_000))*simSeeds + 1
}

// plan returns the steps, short campaigns first.
func plan(s scope) (steps []step) {
	const (
		upgrade = "make build build/released && bin/quoll jepsen --upgrade-from build/released --rate 150 --for 90s " +
			"--nemesis default,power-loss,power-loss-all,downgrade --out build/jepsen"
		crashPoints = "make build && bin/quoll jepsen --nemesis all-crash-points --disk-cache tear --out build/jepsen"
		newestGo    = "GOTOOLCHAIN=${NEWEST_GO:-$(go list -m -f 'go{{.Version}}' go@latest)} && " +
			"export GOTOOLCHAIN && go version && "
		runs      = `\d+ runs?, \d+ invalid, \d+ inconclusive`
		scenarios = `against \S+: \d+ scenarios.*`
	)
	add := func(name, command, counts string) { steps = append(steps, step{name, command, counts, false}) }

	add("pgo", "make pgo-check", `PASS: TestProfile\w+`)
	add("newest-go", newestGo+"make test", `go version go\S+`)
	add("lock-order", "make lock-order", `\d+ edges, no cycle`)
	add("race/short", "make race-short", `\d+ short integration tests passed`)
	add("race/long", "make race-long", `\d+ long integration tests passed`)
	add("interop", "make interop", `(kazoo-tls|java-tests): \d+ passed`) // CI runs the other suites too
	add("shell", fmt.Sprintf("make shell SEED=%d SEEDS=%d", s.seed, shellSeeds), `\d+ runs, \d+ failed, \d+ undecided checks`)
	add("operator", fmt.Sprintf("make operator SEED=%d SEEDS=%d", s.seed, operatorSeeds), `seeds \d+-\d+`)
	add("poison", fmt.Sprintf("make poison SEED=%d SEEDS=%d", s.seed, poisonSeeds), `\d+ (steps|runs), .*\d+ failed`)
	add("fuzz", fmt.Sprintf("make fuzz SEED=%d FUZZTIME=5s", s.seed), `\d+ fuzz targets passed`)
	add("explore", "make explore-all", `\d+ profiles, \d+ states`)
	add("jepsen", fmt.Sprint("make jepsen SEED=", s.seed), runs)
	add("upgrade/3-servers", fmt.Sprint(upgrade, " --workload set,watch,lock,recipes --seed ", s.seed), runs)
	add("upgrade/5-servers", fmt.Sprint(upgrade, " --workload append,bank --servers 5 --seed ", s.seed), runs)
	for _, servers := range []int{3, 5} {
		command := fmt.Sprintf("%s --servers %d --seed %d", crashPoints, servers, s.seed)
		add(fmt.Sprintf("crash-points/%d-servers", servers), command, `valid: crashed after \d+ of \d+ steps`)
	}
	add("archives", "packaging/test/reproducible", `\d+ files have the same checksums`)
	for i := range uint64(simSeeds / seedsPerStep) {
		first := s.seed + i*seedsPerStep
		command := fmt.Sprintf("make build && bin/quoll sim --seeds %d-%d", first, first+seedsPerStep-1)
		add(fmt.Sprint("sim/", i+1), command, `\d+ steps, .* \d+ failed`)
	}

	steps = append(steps, s.timed("stress", "make stress SEED=%d STRESS=%v", `\d+ rounds passed.*`, fullStressTime))
	steps = append(steps, s.timed("regress/release", "make regress SEED=%d REGRESS='-for %v'", scenarios, fullRegressTime))
	if s.full {
		// Two ensembles of JVMs overload a small machine, and then no scenario is informative.
		const command = "make regress SEED=%d REGRESS='-for %v -jobs 1' BASELINE=zookeeper"
		steps = append(steps, s.timed("regress/zookeeper", command, scenarios, fullRegressTime))
	}
	steps = append(steps, s.mutantSteps()...)
	return append(steps, s.timed("soak", "make soak SEED=%d SOAK=%v", `seeds \S+, \d+ rounds.*`, fullSoakTime))
}

// timed returns a step whose command takes a seed and a duration.
func (s scope) timed(name, command, counts string, fullTime time.Duration) step {
	planned := usualTime
	if s.full {
		planned = fullTime
	}
	length := min(planned, cmp.Or(s.limit, planned))
	return step{s.sized(name), fmt.Sprintf(command, s.seed, length), counts, length < planned}
}

// sized names a step that is larger with -full, so that the usual result does not count for it.
func (s scope) sized(name string) string {
	if s.full {
		return name + "/full"
	}
	return name
}

// mutantSteps divides the hand-written mutants. Only the first step checks the unmodified program.
func (s scope) mutantSteps() (steps []step) {
	var ids []string
	for _, m := range mutants.All() {
		if s.full || slices.ContainsFunc(m.Edits, func(e mutants.Edit) bool { return s.changed[path.Dir(e.File)] }) {
			ids = append(ids, m.ID)
		}
	}
	for piece := range slices.Chunk(ids, mutantsPerStep) {
		command := "go run ./jepsen/mutants/run -only " + strings.Join(piece, ",")
		if len(steps) > 0 {
			command += " -bare"
		}
		steps = append(steps, step{s.sized(fmt.Sprint("mutants/", len(steps)+1)), command, `\d+ mutants: .*`, false})
	}
	return steps
}

// choose returns the steps that are wanted, or all of them if none is named.
func choose(all []step, wanted []string) ([]step, error) {
	if len(wanted) == 0 {
		return all, nil
	}
	var known []string
	for _, s := range all {
		known = append(known, s.name)
	}
	for _, name := range wanted {
		if !slices.ContainsFunc(all, func(s step) bool { return s.belongsTo(name) }) {
			return nil, fmt.Errorf("%q is not a campaign or a step; -full adds more to these: %s", name, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(s step) bool { return !slices.ContainsFunc(wanted, s.belongsTo) }), nil
}

func (s step) belongsTo(name string) bool { return strings.HasPrefix(s.name+"/", name+"/") }
