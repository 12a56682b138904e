package transport

import "quoll/transport/memnet"

// Memory is an in-process network.
//
// Deprecated: use memnet.Network.
type Memory struct{ *memnet.Network }

// NewMemory returns a network without hosts.
//
// Deprecated: use memnet.New.
func NewMemory() *Memory { return &Memory{memnet.New()} }

// Host returns the named host's view of the network.
//
// Deprecated: use memnet.Network.Host.
func (m *Memory) Host(name string) Network { return m.Network.Host(name) }
