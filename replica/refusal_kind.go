package replica

// RefusalKind is the class of a replica.Refusal.
type RefusalKind uint8

// The kinds that some caller treats specially.
const (
	RefusedOther          RefusalKind = iota
	RefusedLargeRequest               // a request exceeds jute.maxbuffer
	RefusedLargeResponses             // the responses to the client's reads exceed its share of the memory
	RefusedMemory                     // other clients may hold the memory that this one needs
	RefusedTLSHandshake
	RefusedHandshakeTimeout
)
