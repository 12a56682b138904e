// Package cluster runs an ensemble of real server processes on the local machine and can kill,
// stop, pause and restart them. It works with Quoll or any other server that reads zoo.cfg, because
// it knows servers only by their processes and client ports.
package cluster
