package testcmd

// Examples implements cli.Command.
func (*benchCmd) Examples() string {
	return `quoll bench --servers zoo1:2181,zoo2:2181 --mix get=90,set=10
# Measure latency at a fixed rate.
quoll bench --rate 5000 --duration 1m`
}

// Examples implements cli.Command.
func (*compareCmd) Examples() string {
	return `quoll compare --quick --zookeeper build/zookeeper`
}

// Examples implements cli.Command.
func (*nullCmd) Examples() string { return `quoll null --address 127.0.0.1:2181` }

// Examples implements cli.Command.
func (*idleCmd) Examples() string {
	return `quoll idle --servers 127.0.0.1:2181 --sessions 5000`
}

// Examples implements cli.Command.
func (*simCmd) Examples() string {
	return `quoll sim --seeds 1-1000 --servers 3-5
# Minimize a failing run.
quoll sim --seed 42 --shrink
# Play a scenario, step by step.
quoll sim crash.scenario --trace
# Measure a scenario for each place of the leader.
quoll sim docs/studies/leader.scenario --sweep leader=A,C,E`
}

// Examples implements cli.Command.
func (*exploreCmd) Examples() string {
	return `quoll explore
# Raise the bounds of one profile.
quoll explore recovery --set elections=2,crashes=2 --memory 16GiB
# Search on from the end of a script.
quoll explore my.trace --set elections=1,writes=1,lost-disks=1`
}

// Examples implements cli.Command.
func (*jepsenCmd) Examples() string {
	return `quoll jepsen --workload append,bank --nemesis all --for 2m
# Crash a ZooKeeper release after each step of its recovery.
quoll jepsen --target zookeeper --zookeeper . --nemesis crash-points
# Upgrade from the previous release during the faults.
quoll jepsen --upgrade-from ./quoll-v0.11.0
# Test a server of your own, with results for CI.
quoll jepsen --target-file myserver.yaml --junit junit.xml
# Test a node that was written for Maelstrom.
quoll jepsen --maelstrom ./raft.py --node-count 3
# Test an ensemble that is already running.
quoll jepsen --target zoo1:2181,zoo2:2181,zoo3:2181`
}

// Examples implements cli.Command.
func (*checkCmd) Examples() string {
	return `quoll check --model cas-register history.edn
# Draw the violation.
quoll check --model kv --html report.html history.jsonl.gz`
}

// Examples implements cli.Command.
func (*ednCmd) Examples() string {
	return `quoll edn --path /r0 history.json.gz
quoll edn --for elle history.json.gz`
}

// Examples implements cli.Command.
func (*interceptCmd) Examples() string { return `quoll intercept quoll serve zoo.cfg` }
