// Package compat tests Quoll against third-party software: the test suites of ZooKeeper clients,
// which the run script starts, and Apache ZooKeeper itself. The differential test sends the same
// random requests as raw frames to ZooKeeper and to Quoll, and compares every reply and watch
// event. Only the intentional differences listed in deviations_test.go are allowed.
//
// The test needs Java and ZooKeeper's jars, so it is built only with the zookeeper tag;
// `jepsen/compat/run differential` fetches the jars and runs it. It reaches the servers only
// through their client ports and must not import them.
package compat
