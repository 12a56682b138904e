package network

import "time"

// Messages is the network of servers that have no sockets. The router of their messages calls Carry
// for each one.
type Messages struct{ *ways }

// NewMessages returns a network for the given number of servers.
func NewMessages(servers int) *Messages { return &Messages{newWays(servers)} }

// Fate decides whether a message is lost, and by how much it is delayed.
func (m *Messages) Fate(from, to int) (lost bool, delay time.Duration) { return m.chooseFate(from, to) }

// Carry is like Fate for a message of a known size, which counts towards Carried and CutAt.
func (m *Messages) Carry(from, to, size int) (lost bool, delay time.Duration) {
	lost, delay = m.Fate(from, to)
	return lost || m.admit(from, to, size) < size, delay
}

// Kind implements Network.
func (*Messages) Kind() string { return "messages on standard input and output" }

// Host implements Network.
func (*Messages) Host(int) string { return "127.0.0.1" }

// Within implements Network.
func (*Messages) Within(_ int, command []string) []string { return command }

// Via implements Network.
func (*Messages) Via(_, _ int, address string) (string, error) { return address, nil }

// Close implements Network.
func (*Messages) Close() error { return nil }
