package quoll

import (
	"quoll/config"
	"quoll/replica"
	"quoll/tree"
	"quoll/zab"
)

// These aliases keep programs compiling that were written before the core moved to package replica
// and the configuration to package config.

// Peer is the deterministic core of a server.
//
// Deprecated: use replica.Replica.
type Peer = replica.Replica

// PeerConfig configures a Peer.
//
// Deprecated: use replica.Config.
type PeerConfig = replica.Config

// WatchTable stores the watches that clients have set.
//
// Deprecated: use replica.WatchTable.
type WatchTable = replica.WatchTable

// ViewTable tracks the frozen views of the tree.
//
// Deprecated: use replica.ViewTable.
type ViewTable = replica.ViewTable

// Actions holds the effects that the host must perform after a batch of inputs.
//
// Deprecated: use replica.Actions.
type Actions = replica.Actions

// Sink receives the results of Apply.
//
// Deprecated: use replica.Sink.
type Sink = replica.Sink

// Answer is the response to a request that needs no transaction.
//
// Deprecated: use replica.Answer.
type Answer = replica.Answer

// Conn is the core's state for one client connection.
//
// Deprecated: use replica.Conn.
type Conn = replica.Conn

// Step is the action that the host must take for a request frame.
//
// Deprecated: use replica.Step.
type Step = replica.Step

// Handled is the result of Handle.
//
// Deprecated: use replica.Handled.
type Handled = replica.Handled

// Outgoing is output to be sent to a client.
//
// Deprecated: use replica.Outgoing.
type Outgoing = replica.Outgoing

// Ticket identifies a request on a connection.
//
// Deprecated: use replica.Ticket.
type Ticket = replica.Ticket

// Step values and default limits of the core.
//
// Deprecated: use the constants in package replica.
const (
	StepNone         = replica.StepNone
	StepSubmit       = replica.StepSubmit
	StepSync         = replica.StepSync
	StepRevalidate   = replica.StepRevalidate
	StepClose        = replica.StepClose
	StepGone         = replica.StepGone
	DefaultListMost  = replica.DefaultListMost
	DefaultLeadBytes = replica.DefaultLeadBytes
)

// NewPeer returns a new Peer.
//
// Deprecated: use replica.New.
func NewPeer(cfg PeerConfig, state zab.State, t *tree.Tree, watches WatchTable, views ViewTable) *Peer {
	return replica.New(cfg, state, t, watches, views)
}

// Defaults and limits of Config.
//
// Deprecated: use the constants in package config.
const (
	DefaultClientAddress          = config.DefaultClientAddress
	DefaultTickTime               = config.DefaultTickTime
	DefaultInitLimit              = config.DefaultInitLimit
	DefaultSyncLimit              = config.DefaultSyncLimit
	DefaultMaxClientCnxns         = config.DefaultMaxClientCnxns
	DefaultHandshakeTimeout       = config.DefaultHandshakeTimeout
	DefaultMaxBuffer              = config.DefaultMaxBuffer
	DefaultBindAttempts           = config.DefaultBindAttempts
	DefaultSnapSizeLimit          = config.DefaultSnapSizeLimit
	DefaultPreAllocSize           = config.DefaultPreAllocSize
	DefaultSnapRetainCount        = config.DefaultSnapRetainCount
	DefaultFsyncWarning           = config.DefaultFsyncWarning
	DefaultContainerCheckInterval = config.DefaultContainerCheckInterval
	DefaultContainerMaxPerMinute  = config.DefaultContainerMaxPerMinute
	DefaultDigestAlg              = config.DefaultDigestAlg
	DefaultClusterName            = config.DefaultClusterName
	MinTickTime                   = config.MinTickTime
)
