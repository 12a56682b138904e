package sasl

import "errors"

// SecurityContext is the Kerberos side of a GSSAPI exchange.
type SecurityContext interface {
	// Accept verifies the client's first token. It returns the client's principal, and a reply if
	// the client requested mutual authentication.
	Accept(token []byte) (reply []byte, principal string, err error)
	// Wrap signs a message for the client, and Unwrap verifies one from the client.
	Wrap(message []byte) ([]byte, error)
	Unwrap(token []byte) (message []byte, err error)
}

// TicketExchange is the server side of a GSSAPI exchange (RFC 4752). The client presents its
// ticket, and the two sides then agree to use no security layer.
type TicketExchange struct {
	context   SecurityContext
	names     *Names
	principal string
	next      func(e *TicketExchange, token []byte) (reply []byte, user string, err error)
}

// BeginTicket starts authenticating a client.
func BeginTicket(context SecurityContext, names *Names) *TicketExchange {
	return &TicketExchange{context: context, names: names, next: (*TicketExchange).accept}
}

// Next takes the client's next token, like Exchange.Next.
func (e *TicketExchange) Next(token []byte) (reply []byte, user string, err error) {
	next := e.next
	e.next = (*TicketExchange).over
	return next(e, token)
}

func (e *TicketExchange) over([]byte) (reply []byte, user string, err error) {
	return nil, "", errors.New("its SASL exchange has already ended")
}

func (e *TicketExchange) accept(token []byte) (reply []byte, user string, err error) {
	reply, e.principal, err = e.context.Accept(token)
	switch {
	case err != nil:
		return nil, "", err
	case reply == nil:
		return e.offer(nil)
	default:
		e.next = (*TicketExchange).offer
		return reply, "", nil
	}
}

// The first byte is a bit mask of security layers. The next three give the maximum message size.
const noLayer = 1

// offer announces that the server supports no security layer.
func (e *TicketExchange) offer(token []byte) (reply []byte, user string, err error) {
	if len(token) > 0 {
		return nil, "", errors.New("it sent data where GSSAPI requires an empty token")
	}
	e.next = (*TicketExchange).choose
	reply, err = e.context.Wrap([]byte{noLayer, 0, 0, 0})
	return reply, "", err
}

// choose reads the client's choice. As in ZooKeeper, an authorization ID after it is ignored: the
// ticket determines the identity.
func (e *TicketExchange) choose(token []byte) (reply []byte, user string, err error) {
	message, err := e.context.Unwrap(token)
	switch {
	case err != nil:
		return nil, "", err
	case len(message) < 4 || message[0] != noLayer:
		return nil, "", errors.New("it requests a SASL security layer, which is not supported: use TLS instead")
	}
	user, err = e.names.user(e.principal)
	return nil, user, err
}
