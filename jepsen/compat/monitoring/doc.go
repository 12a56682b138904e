// Package monitoring tests servers with the programs by which operators watch them: Prometheus, a browser, and scripts that were
// written for ZooKeeper's admin server. Its tests have the tag zookeeper; jepsen/compat/run monitoring runs them.
package monitoring
