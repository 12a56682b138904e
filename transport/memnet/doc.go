// Package memnet is an in-process network for tests and single-process ensembles. Its connections
// are buffered and support deadlines. A test can reset them in the middle of a frame, or partition
// the network.
//
// It blocks only on condition variables and timers, so it works inside a testing/synctest bubble.
// [Host] implements transport.Network. The package imports nothing from this module.
package memnet
