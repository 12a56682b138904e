// Package cluster runs an ensemble of real server processes on the local machine and can kill,
// stop, pause and restart them. It works with any server that reads zoo.cfg and, given a Launcher,
// with any other.
package cluster
