// Package monitoring tests servers with the tools that operators monitor them with: Prometheus, a
// browser, and scripts written for ZooKeeper's admin server. Its tests are built with the zookeeper
// tag; `jepsen/compat/run monitoring` runs them.
package monitoring
