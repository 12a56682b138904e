package compare

import (
	"slices"
	"strings"

	"quoll/cmd/internal/bench/table"
)

// Noise bounds, for the rows in which a system may show no effect at all.
const (
	gapNoise = 50  // ms; an undisturbed ensemble on a shared host pauses for up to half of that
	p50Noise = 1.2 // ratio between the median latencies of two equal runs
	p99Noise = 1.5 // the same for p99
)

// rows are all rows, grouped and ordered as in docs/reference/PERFORMANCE.md. A measurement may fill several
// of them. README.md defines each.
var rows = slices.Concat(
	group("How many writes and reads can it serve?", []table.Row{
		{Name: "writes", What: "writes, pipelined", Unit: "op/s", Goal: ratio(10), Stretch: ratio(12), Cost: true},
		{Name: "sync-writes", What: "writes, 256 synchronous clients", Unit: "op/s", Goal: ratio(3), Cost: true},
		{Name: "one-write-rate", What: "writes, one synchronous client", Unit: "op/s", Goal: ratio(1.5)},
		{Name: "writes-16k", What: "writes of 16 KB", Unit: "op/s", Goal: ratio(2.5), Cost: true},
		{Name: "creates", What: "creates and deletes", Unit: "op/s", Goal: ratio(5), Stretch: ratio(8)},
		{Name: "churn", What: "short sessions, 128 clients", Unit: "sessions/s", Goal: ratio(3), Rounds: true},
		{Name: "fill", What: "creating {fill} znodes", Unit: "op/s", Goal: ratio(8), Stretch: ratio(12)},
		{Name: "lowest", What: "slowest second of writes", Unit: "% of mean", Goal: value(70), Stretch: value(85)},
		{Name: "tls-writes", What: "writes over TLS", Unit: "op/s", Goal: ratio(8), Stretch: ratio(10)},
		{Name: "tls-writes-share", What: "writes over TLS, relative to plaintext", Unit: "%", Goal: value(70), Stretch: value(85)},
		{Name: "reads", What: "reads", Unit: "op/s", Goal: ratio(5), Stretch: ratio(8)},
		{Name: "sync-reads", What: "reads, 256 synchronous clients", Unit: "op/s", Goal: ratio(2), Rounds: true},
		{Name: "linear", What: "linearizable reads", Unit: "op/s", Goal: ratio(1), Stretch: ratio(2)},
		{Name: "mixed", What: "90% reads", Unit: "op/s", Goal: ratio(5), Stretch: ratio(8)},
		{Name: "ycsb-a", What: "YCSB-A: 50% reads, 1 KB, Zipfian keys", Unit: "op/s", Goal: ratio(8.6), Rounds: true},
		{Name: "tls-reads", What: "reads over TLS", Unit: "op/s", Goal: ratio(8), Stretch: ratio(10)},
		{Name: "tls-reads-share", What: "reads over TLS, relative to plaintext", Unit: "%", Goal: value(50), Stretch: value(70)},
	}),
	group("How does it do on a large tree?", []table.Row{
		{Name: "clickhouse", What: "multis of five on {large*4} znodes", Unit: "op/s", Goal: ratio(10), Rounds: true},
		{
			Name: slowestRow, What: "slowest multi at half load, {large*4} znodes", Unit: "ms", Lower: true,
			Goal: value(25),
		},
		{Name: replayRow, What: "restart with {large*4} znodes and a long log", Unit: "ms", Lower: true},
	}),
	group("What about larger servers?", []table.Row{
		{Name: "writes-loop", What: "leader's loop per write, pipelined", Unit: "µs", Lower: true, Goal: ratio(2)},
		{
			Name: "sync-writes-loop", What: "leader's loop per write, 256 synchronous clients", Unit: "µs", Lower: true,
			Goal: ratio(1 / 0.75),
		},
		{Name: "clickhouse-loop", What: "leader's loop per multi, {large*4} znodes", Unit: "µs", Lower: true},
	}),
	group("How long does one request take?", []table.Row{
		{Name: "one-write", What: "one write, one client, p50", Unit: "ms", Lower: true, Goal: ratio(2), Stretch: ratio(3), Cost: true},
		{Name: "one-write-p99", What: "one write, one client, p99", Unit: "ms", Lower: true, Goal: ratio(1)},
		{Name: "write-p99", What: "write p99, pipelined", Unit: "ms", Lower: true, Goal: ratio(5), Stretch: ratio(10)},
		{Name: "zones", What: "write p50, 2 ms round trips, one client", Unit: "ms", Lower: true, Goal: ratio(1 / 0.75)},
		{Name: "regions", What: "write p50, 40 ms round trips, one client", Unit: "ms", Lower: true, Goal: ratio(1 / 0.6)},
		{Name: "regions-12", What: "write p50, 40 ms round trips, 12 clients", Unit: "ms", Lower: true, Goal: ratio(1 / 0.6)},
		{Name: "one-read", What: "one read, one client, p50", Unit: "ms", Lower: true, Goal: ratio(2), Stretch: ratio(3)},
		{Name: "tls-one-read", What: "one read over TLS, one client, p50", Unit: "ms", Lower: true, Goal: ratio(2), Stretch: ratio(3)},
		{Name: "ls", What: "one-shot ls /", Unit: "ms", Lower: true, Goal: value(20), Stretch: value(10)},
	}),
	group("How long are writes interrupted when a server fails?", []table.Row{
		{Name: "gap", What: "write gap, leader killed", Unit: "ms", Lower: true, Goal: value(100), Stretch: value(50)},
		{Name: "gap-full", What: "write gap, leader killed, {fill} znodes", Unit: "ms", Lower: true, Goal: value(150), Stretch: value(60)},
		{Name: "dns", What: "failover with a dead name server", Unit: "ms", Lower: true, Goal: value(1000)},
		{Name: "frozen", What: "write gap, leader frozen", Unit: "ms", Lower: true, Goal: value(1000)},
		{Name: "pause", What: "stall: the leader pauses for 1.2 s", Unit: "ms", Lower: true, Goal: ratio(1)},
		{Name: "gap-follower", What: "write gap, a follower killed", Unit: "ms", Lower: true, Noise: gapNoise, Goal: value(50), Stretch: value(25)},
		{Name: "reconnect", What: "all sessions resume, a follower killed", Unit: "ms", Lower: true, Goal: ratio(2)},
		{Name: "reconnect-expired", What: "sessions that expire, a follower killed", Unit: "sessions", Lower: true},
		{Name: "gap-add", What: "write gap, a server joins", Unit: "ms", Lower: true, Noise: gapNoise, Goal: value(100), Stretch: value(50)},
		{Name: "gap-remove", What: "write gap, a server is removed", Unit: "ms", Lower: true, Noise: gapNoise, Goal: value(100), Stretch: value(50)},
		{Name: "gap-remove-leader", What: "write gap, the leader is removed", Unit: "ms", Lower: true, Goal: value(100), Stretch: value(50)},
		{Name: soakRow, What: "disconnects in the soak", Unit: "clients", Lower: true},
	}),
	group("What does a slow disk cost?", []table.Row{
		{Name: "cloud-steady", What: "write p99, fsyncs of 2 ms", Unit: "ms", Lower: true, Goal: ratio(1)},
		{Name: "cloud", What: "write p99, fsyncs of 2 ms with rare 200 ms", Unit: "ms", Lower: true, Goal: ratio(1)},
		{Name: "slow-follower", What: "write p50 on a follower with 50 ms fsyncs", Unit: "x healthy", Lower: true, Noise: p50Noise, Goal: value(1.2)},
		{Name: "slow-leader", What: "write p50 on a leader with 50 ms fsyncs", Unit: "x healthy", Lower: true, Noise: p50Noise, Goal: value(1.2)},
		{Name: "slow-disk", What: "write rate, leader's fsync takes 500 ms", Unit: "%", Goal: ratio(1)},
		{Name: "fsync-follower", What: "stall: a follower's fsync takes 1.2 s", Unit: "ms", Lower: true, Noise: gapNoise, Goal: value(100)},
		{Name: "fsync-leader", What: "stall: the leader's fsync takes 1.2 s", Unit: "ms", Lower: true, Noise: gapNoise, Goal: value(100)},
		{Name: "fsync-5s-follower", What: "stall: a follower's fsync takes 5 s", Unit: "ms", Lower: true, Noise: gapNoise, Goal: value(100)},
		{Name: "fsync-5s-leader", What: "stall: the leader's fsync takes 5 s", Unit: "ms", Lower: true, Noise: gapNoise, Goal: value(100)},
		{Name: "hung-disk", What: "write gap, leader's fsync hangs", Unit: "ms", Lower: true, Noise: gapNoise, Goal: value(1000)},
	}),
	group("Can one client stall the others?", []table.Row{
		{Name: "values", What: "stall: values of 1 MB", Unit: "ms", Lower: true, Goal: value(50), Stretch: value(25)},
		{Name: "multis", What: "stall: multis of 1,000 ops", Unit: "ms", Lower: true, Goal: value(50), Stretch: value(25)},
		{Name: "list-tenth", What: "stall: listing {large/10} children", Unit: "ms", Lower: true, Goal: value(50), Stretch: value(25)},
		{Name: "list", What: "stall: listing {large} children", Unit: "ms", Lower: true, Goal: value(50), Stretch: value(25)},
		{Name: "watches", What: "stall: {large/20} watches fire", Unit: "ms", Lower: true, Goal: value(50), Stretch: value(25)},
		{Name: "expiry", What: "stall: {large/100} sessions expire", Unit: "ms", Lower: true, Goal: value(50), Stretch: value(25)},
		{Name: "ephemerals", What: "stall: a session of {large/10} ephemerals closes", Unit: "ms", Lower: true, Goal: value(50), Stretch: value(25)},
		{Name: "watch-storm", What: "stall: 500 clients with 20,000 watches come and go", Unit: "ms", Lower: true, Goal: value(700)},
		{Name: "burst-wait", What: "stall: 10,000 events for 150 watchers", Unit: "ms", Lower: true, Goal: value(200)},
		{Name: "burst", What: "10,000 events reach 150 watchers", Unit: "ms", Lower: true, Goal: ratio(5)},
		{Name: "herd-data", What: "1,000 clients reread 900 KB, server CPU", Unit: "s", Lower: true, Goal: ratio(1)},
		{Name: "herd-list", What: "1,000 clients list 20,000 children, server CPU", Unit: "s", Lower: true, Goal: ratio(1)},
	}),
	group("How fast can one session load data?", []table.Row{
		{Name: "bulk-10ms", What: "writes of 1 MB, fsyncs of 10 ms", Unit: "MB/s", Goal: ratio(1)},
		{Name: "bulk-10ms-wait", What: "another client's write p50, fsyncs of 10 ms", Unit: "ms", Lower: true, Goal: ratio(1)},
		{Name: "bulk-50ms", What: "writes of 1 MB, fsyncs of 50 ms", Unit: "MB/s", Goal: ratio(1)},
		{Name: "bulk-50ms-wait", What: "another client's write p50, fsyncs of 50 ms", Unit: "ms", Lower: true, Goal: ratio(1)},
	}),
	group("How much memory does it need?", []table.Row{
		{Name: "empty", What: "empty server, RSS", Unit: "MB", Lower: true, Goal: value(25), Stretch: value(15)},
		{Name: "heap", What: "live heap per znode", Unit: "B", Lower: true, Goal: value(250), Stretch: value(220)},
		{Name: "rss", What: "RSS per znode", Unit: "B", Lower: true, Goal: ratio(4), Stretch: ratio(8)},
		{Name: "idle", What: "idle session, server memory", Unit: "KB", Lower: true, Goal: value(10), Stretch: value(5)},
		{Name: "tls-idle", What: "idle session over TLS, server memory", Unit: "KB", Lower: true, Goal: ratio(2), Stretch: ratio(3)},
		{Name: "herd-data-rss", What: "1,000 clients reread 900 KB, RSS", Unit: "MB", Lower: true, Goal: ratio(2)},
		{Name: "herd-list-rss", What: "1,000 clients list 20,000 children, RSS", Unit: "MB", Lower: true, Goal: ratio(2)},
	}),
	group("How long do restart, backup and migration take?", []table.Row{
		{Name: "restart", What: "restart with {fill} znodes", Unit: "s", Lower: true, Goal: ratio(8), Stretch: ratio(12)},
		{Name: "rolling-failed", What: "rolling restart: failed writes", Unit: "writes", Lower: true, Goal: ratio(1)},
		{Name: "rolling-applied", What: "rolling restart: failed writes that took effect", Unit: "writes", Lower: true},
		{Name: "gap-rolling", What: "rolling restart: longest write gap", Unit: "ms", Lower: true, Goal: ratio(1)},
		{Name: "resync", What: "a follower catches up on 100 MB under load", Unit: "s", Lower: true, Goal: ratio(1)},
		{Name: "backup", What: "backup of {fill} znodes, read back", Unit: "s", Lower: true, Goal: value(5), Stretch: value(2.5)},
		{Name: "restore", What: "restore of that backup", Unit: "s", Lower: true, Goal: value(5), Stretch: value(2.5)},
		{Name: "import", What: "import of a ZooKeeper with {fill} znodes", Unit: "s", Lower: true, Goal: value(10), Stretch: value(5)},
		{Name: "tools-rss", What: "peak memory of backup, restore and import", Unit: "x tree", Lower: true, Goal: value(2), Stretch: value(1.5)},
		{Name: "gap-migrate-tenth", What: "write gap, migration with {fill/10} znodes", Unit: "ms", Lower: true, Goal: value(2000), Stretch: value(1000)},
		{Name: "gap-migrate", What: "write gap, migration with {fill} znodes", Unit: "ms", Lower: true, Goal: value(6000), Stretch: value(3000)},
		{Name: "backup-p99", What: "write p99 during a backup", Unit: "x without", Lower: true, Noise: p99Noise, Goal: value(1.5), Stretch: value(1.2)},
		{Name: "scrape", What: "metrics scrape with {fill} znodes", Unit: "ms", Lower: true, Goal: value(50), Stretch: value(10)},
		{Name: "scrape-p99", What: "write p99 during scrapes", Unit: "x without", Lower: true, Noise: p99Noise, Goal: value(1.2), Stretch: value(1.05)},
	}),
	group("How fast are locks?", []table.Row{
		{Name: "lock-1", What: "lock handoffs, 1 contender", Unit: "op/s", Goal: ratio(1), Stretch: ratio(2)},
		{Name: "lock-1-share", What: "1 contender, relative to the best other client", Unit: "%", Goal: value(100), Stretch: value(150)},
		{Name: "lock-10", What: "lock handoffs, 10 contenders", Unit: "op/s", Goal: ratio(1), Stretch: ratio(2)},
		{Name: "lock-10-share", What: "10 contenders, relative to the best other client", Unit: "%", Goal: value(100), Stretch: value(150)},
		{Name: "lock-1000", What: "lock handoffs, 1,000 contenders", Unit: "op/s", Goal: ratio(1), Stretch: ratio(2)},
		{Name: "lock-1000-share", What: "1,000 contenders, relative to the best other client", Unit: "%", Goal: value(100), Stretch: value(150)},
		{Name: "lock-wakeups", What: "wake-ups per release, 1,000 contenders", Unit: "events", Lower: true, Goal: value(1.1), Stretch: value(1.01)},
	}),
)

// group puts rows under a heading.
func group(heading string, members []table.Row) []table.Row {
	for i := range members {
		members[i].Group = heading
	}
	return members
}

func ratio(times float64) table.Goal { return table.Goal{Ratio: times} }
func value(v float64) table.Goal     { return table.Goal{Value: v} }

// RowNames returns all names that Options.Only may contain.
func RowNames() (names []string) {
	for _, r := range rows {
		names = append(names, r.Name)
	}
	return append(names, table.SweepRow, loaderRow, nullRow)
}

// selectRows returns the rows with these names, or the default ones.
func selectRows(only []string) (selected []table.Row) {
	for _, r := range rows {
		if (&Options{Only: only}).wants(r.Name) {
			selected = append(selected, r)
		}
	}
	return selected
}

// labelRows puts the sizes of this run into the rows' labels.
func (o *Options) labelRows(selected []table.Row) {
	sizes := strings.NewReplacer(
		"{fill}", table.Count(o.Fill), "{fill/10}", table.Count(o.Fill/tenth),
		"{large}", table.Count(o.Large), "{large/10}", table.Count(o.Large/tenth),
		"{large*4}", table.Count(o.Large*clickHouseScale),
		"{large/20}", table.Count(o.Large/watcherDivisor), "{large/100}", table.Count(o.Large/expiryDivisor))
	for i := range selected {
		selected[i].What = sizes.Replace(selected[i].What)
	}
}
