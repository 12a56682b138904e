package compare

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"
)

// Options describe a comparison. Those up to Profile are flags of quoll compare.
type Options struct {
	ZooKeeper string   // directory with the jars of Apache ZooKeeper; "": it is not measured
	Etcd      string   // the server of etcd; "": it is not measured
	EtcdLoad  string   // the load generator for etcd, cmd/etcdload
	Baseline  string   // another quoll binary to measure; "": none
	LockLoad  string   // directory with the load generators of cmd/lockload; "": locks are not measured
	Only      []string // the rows to measure; none: all
	Quick     bool     // small sizes and short times, for a smoke test

	// Zero selects the default, which is smaller with Quick.
	Duration time.Duration // of each run of load
	Warmup   time.Duration // before it
	Long     time.Duration // of the rows "lowest" and "soak", and the limit of "clickhouse-slowest"
	Cloud    time.Duration // of the row "cloud"
	Fill     int           // znodes to create, and to restart with
	Idle     int           // sessions that only ping
	Large    int           // children of the largest znode; the other large requests shrink with it
	Repeat   int           // measurements of which the median counts: killed leaders, restarts, listings
	Rounds   int           // of the rows that are measured in rounds

	Seed    uint64 // of the injected faults
	Busy    int    // processes that spin during the row "lowest"
	Servers int    // of each system
	Profile string // directory in which Quoll's servers write a profile of each run of load; "": none

	Program  string    // the quoll that is measured: its commands serve, ls, idle and null are run
	Version  string    // of Program
	Command  string    // the command line that asked for the comparison, which the result repeats
	Progress io.Writer // gets a few lines for each run, since a comparison takes hours

	expiryRounds, reconnectRounds int // Rounds, with other defaults
}

// setDefaults replaces zero values with defaults.
func (o *Options) setDefaults() {
	full := Options{Duration: 10 * time.Second, Warmup: 3 * time.Second, Long: 5 * time.Minute, Fill: 1_000_000, Idle: 20_000, Large: 1_000_000, Repeat: 3, Rounds: 7}
	full.Cloud, full.expiryRounds = 2*time.Minute, 9
	if o.Quick {
		full = Options{Duration: 2 * time.Second, Warmup: time.Second, Long: 10 * time.Second, Fill: 20_000, Idle: 1000, Large: 20_000, Repeat: 1, Rounds: 1}
		full.Cloud, full.expiryRounds = 4*time.Second, 1
	}
	setDefault(&o.Duration, full.Duration)
	setDefault(&o.Warmup, full.Warmup)
	setDefault(&o.Long, full.Long)
	setDefault(&o.Cloud, full.Cloud)
	setDefault(&o.Fill, full.Fill)
	setDefault(&o.Idle, full.Idle)
	setDefault(&o.Large, full.Large)
	setDefault(&o.Repeat, full.Repeat)
	o.expiryRounds = cmp.Or(o.Rounds, full.expiryRounds)
	o.reconnectRounds = cmp.Or(o.Rounds, o.Repeat)
	setDefault(&o.Rounds, full.Rounds)
}

func setDefault[T comparable](option *T, value T) {
	var zero T
	if *option == zero {
		*option = value
	}
}

// slowRepeat is the number of repetitions of a slow row whose figure follows from a timeout, a delay
// or the size of the data rather than from chance: a third of Repeat, rounded up.
func (o *Options) slowRepeat() int { return (o.Repeat + 2) / 3 }

// wants reports whether a row is to be measured.
func (o *Options) wants(row string) bool {
	return (len(o.Only) == 0 && row != soakRow) || slices.Contains(o.Only, row)
}

// settings are the options that the figures depend on, for the reader of the table.
func (o *Options) settings() map[string]string {
	return map[string]string{
		"duration":                o.Duration.String() + " after " + o.Warmup.String(),
		"repetitions":             strconv.Itoa(o.Repeat),
		"rounds":                  strconv.Itoa(o.Rounds),
		"long run":                o.Long.String(),
		"znodes":                  strconv.Itoa(o.Fill),
		"idle sessions":           strconv.Itoa(o.Idle),
		"largest znode, children": strconv.Itoa(o.Large),
		"servers":                 fmt.Sprintf("%d of each system, on loopback", o.Servers),
	}
}
