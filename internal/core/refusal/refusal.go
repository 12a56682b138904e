// Package refusal classifies the reasons for closing a client's connection, so that no counter or
// other decision depends on the text of a message.
package refusal

// Kind is the class of a replica.Refusal.
type Kind uint8

// The kinds that some caller treats specially.
const (
	Other          Kind = iota
	LargeRequest        // a request exceeds jute.maxbuffer
	LargeResponses      // the responses to the client's reads exceed its share of the memory
	Memory              // other clients may hold the memory that this one needs
	TLSHandshake
	HandshakeTimeout
)
