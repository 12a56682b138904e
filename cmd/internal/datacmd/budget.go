package datacmd

import (
	"fmt"

	"quoll/cmd/internal/cli"
	"quoll/internal/data/source"
	"quoll/internal/human"
	"quoll/internal/memory"
)

// expectedBudget predicts the data budget of a server that has not started yet.
type expectedBudget struct {
	configured int64 // quoll.dataBudget: 0 if it is unset, negative if it is off
	limit      memory.Limit
}

// check returns a warning if a tree with this footprint is near the budget, and whether it fills
// it.
func (b expectedBudget) check(used int64) (warning string, full bool) {
	budget, origin := b.configured, "quoll.dataBudget"
	remedy := "raise quoll.dataBudget to at least " + memory.SizeUp(memory.LimitFor(used).Capacity())
	if budget == 0 {
		budget, origin = b.limit.Capacity(), "a third of a memory limit of "+human.Bytes(int64(b.limit))
		remedy = "give every server a memory limit of at least " + memory.SizeUp(int64(memory.LimitFor(used)))
	}
	if budget <= 0 || float64(used) < memory.NearBudget*float64(budget) {
		return "", false
	}
	effect := "it has little room to grow"
	full = used >= budget
	if full {
		effect = "writes that add data would fail with QuotaExceeded"
	}
	return fmt.Sprintf("the tree takes %s of a data budget of %s (%s), so %s: %s, "+
		"or delete znodes that no application needs",
		human.Bytes(used), human.Bytes(budget), origin, effect, remedy), full
}

// warnOfBudget warns if a tree with this footprint is near the budget of a server that has this
// command's memory limit and this zoo.cfg, which may be nil. The data is usable either way.
func warnOfBudget(c *cli.Console, cfg *source.Config, used int64) {
	const key = "quoll.dataBudget"
	b := expectedBudget{limit: cli.MemoryLimit()}
	if cfg != nil && cfg.Keys[key] != "" {
		var err error
		b.configured, err = memory.ParseBudget(cfg.Keys[key])
		if err != nil {
			fmt.Fprintf(c.Err, "warning: a server will reject %s in %s: %v\n", key, cfg.Path, err)
			return
		}
	}
	if warning, _ := b.check(used); warning != "" {
		fmt.Fprintf(c.Err, "warning: %s\n", warning)
	}
}

// sizing describes the memory that a tree with this footprint requires.
func sizing(used int64) string {
	return fmt.Sprintf("the tree takes %s; with the default budget, a server's memory limit should be at least %s",
		human.Bytes(used), memory.SizeUp(max(int64(memory.LimitFor(used)), smallestServer)))
}

// smallestServer is the lowest memory limit to recommend. A server needs buffers even without data.
const smallestServer = 128 << 20

// memoryLimit is a flag value: a size, or "off" for no limit.
type memoryLimit memory.Limit

// UnmarshalText is called by the command-line parser.
func (l *memoryLimit) UnmarshalText(text []byte) error {
	n, err := memory.ParseBudget(string(text))
	*l = memoryLimit(max(n, 0))
	return err
}

// orOwn returns the flag's value, or this command's own limit if the flag was not given.
func (l *memoryLimit) orOwn() memory.Limit {
	if l == nil {
		return cli.MemoryLimit()
	}
	return memory.Limit(*l)
}
