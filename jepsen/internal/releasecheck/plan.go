//go:build linux

package main

import (
	"cmp"
	"fmt"
	"hash/crc32"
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

const (
	simSeeds       = 10_000
	seedsPerStep   = 5_000
	mutantsPerStep = 50
	regressTime    = 30 * time.Minute
	soakTime       = 90 * time.Minute
	untimed        = 0
)

// firstSeed gives each commit seeds of its own, above those that the tests pin. A gate that resumes
// gets the same ones, so a failing seed cannot be escaped by trying again.
func firstSeed(commit string) uint64 {
	return (1000+uint64(crc32.ChecksumIEEE([]byte(commit))%100_000))*simSeeds + 1
}

// plan returns the steps, short campaigns first. A limit other than 0 shortens the timed ones.
func plan(seed uint64, limit time.Duration) (steps []step) {
	within := func(full time.Duration) time.Duration { return min(full, cmp.Or(limit, full)) }
	const (
		upgrade = "make build build/released && bin/quoll jepsen --upgrade-from build/released --rate 150 --for 90s " +
			"--nemesis default,power-loss,power-loss-all,downgrade --out build/jepsen"
		runs = `\d+ runs?, \d+ invalid, \d+ inconclusive`
	)
	add := func(name, command, counts string, length time.Duration) {
		steps = append(steps, step{name, command, counts, within(length) < length})
	}
	add("explore", "make explore-all", `\d+ profiles, \d+ states`, untimed)
	add("upgrade/3-servers", fmt.Sprint(upgrade, " --workload set,watch,lock,recipes --seed ", seed), runs, untimed)
	add("upgrade/5-servers", fmt.Sprint(upgrade, " --workload append,bank --servers 5 --seed ", seed), runs, untimed)
	add("archives", "packaging/test/reproducible", `\d+ files have the same checksums`, untimed)
	for i := range uint64(simSeeds / seedsPerStep) {
		first := seed + i*seedsPerStep
		command := fmt.Sprintf("make build && bin/quoll sim --seeds %d-%d", first, first+seedsPerStep-1)
		add(fmt.Sprint("sim/", i+1), command, `\d+ steps, .* \d+ failed`, untimed)
	}
	regress := fmt.Sprintf("make regress SEED=%d REGRESS='-for %v'", seed, within(regressTime))
	add("regress/release", regress, `against \S+: \d+ scenarios.*`, regressTime)
	// Two ensembles of JVMs overload a small machine, and then no scenario is informative.
	regress = fmt.Sprintf("make regress SEED=%d REGRESS='-for %v -jobs 1'", seed, within(regressTime))
	add("regress/zookeeper", regress+" BASELINE=zookeeper", `against \S+: \d+ scenarios.*`, regressTime)
	steps = append(steps, mutantSteps()...)
	soak := fmt.Sprintf("make soak SEED=%d SOAK=%v", seed, within(soakTime))
	add("soak", soak, `seeds \S+, \d+ rounds.*`, soakTime)
	return steps
}

// mutantSteps divides the hand-written mutants. Only the first step checks the unmodified program.
func mutantSteps() (steps []step) {
	var numbers []int
	for _, m := range mutants.All() {
		numbers = append(numbers, m.Number())
	}
	for piece := range slices.Chunk(slices.Compact(numbers), mutantsPerStep) {
		command := fmt.Sprintf("go run ./jepsen/mutants/run -only M%d-M%d", piece[0], piece[len(piece)-1])
		if len(steps) > 0 {
			command += " -bare"
		}
		steps = append(steps, step{fmt.Sprint("mutants/", len(steps)+1), command, `\d+ mutants: .*`, false})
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
			return nil, fmt.Errorf("%q is not a campaign or a step; the steps are %s", name, strings.Join(known, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(s step) bool { return !slices.ContainsFunc(wanted, s.belongsTo) }), nil
}

func (s step) belongsTo(name string) bool { return strings.HasPrefix(s.name+"/", name+"/") }
