// Package znodecmd implements the commands that read, write and watch znodes, under the names that
// ZooKeeper's shell uses.
package znodecmd
