package kerberos

import (
	"bytes"
	"crypto/fips140"
	"crypto/md5"
	"encoding/binary"
	"errors"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// PeerMechanism names the exchange with which one server authenticates to another:
//
//	acceptor:  a nonce
//	dialer:    its ticket, with a checksum over the connection and the nonce
//	acceptor:  proof that it has decrypted the ticket
//
// The ticket and the proof are GSS-API tokens, and the checksum is the channel binding. A recorded
// exchange therefore cannot be replayed on another connection, even after a restart has emptied the
// replay cache.
const PeerMechanism = "KERBEROS"

const (
	bindingBytes = md5.Size
	wantsProof   = 2 // the GSS-API flag for mutual authentication
)

var errBindingFIPS = errors.New("GODEBUG=fips140=only forbids the MD5 in Kerberos's channel binding")

// PeerExchange is the accepting side of peer authentication.
type PeerExchange struct {
	service           *Service
	connection, nonce string
	asked             bool
}

// BeginPeer starts authenticating an inbound peer. connection identifies the connection, and nonce
// must be random and never reused.
func (s *Service) BeginPeer(connection, nonce string) *PeerExchange {
	return &PeerExchange{service: s, connection: connection, nonce: nonce}
}

// Next takes the peer's next token and returns the reply. A non-empty principal means that the peer
// is authenticated and the exchange is complete.
func (e *PeerExchange) Next(token []byte) (response []byte, principal string, err error) {
	if fips140.Enforced() {
		return nil, "", errBindingFIPS
	}
	if !e.asked {
		e.asked = true
		return []byte(e.nonce), "", nil
	}
	c := e.service.Begin()
	c.binding = binding(e.connection, []byte(e.nonce))
	return c.Accept(token)
}

// binding returns the channel binding of a connection (RFC 4121, 4.1.1.2). It omits the addresses,
// which NAT may change.
func binding(connection string, nonce []byte) []byte {
	data := append([]byte(connection+" "), nonce...)
	sum := md5.Sum(append(binary.LittleEndian.AppendUint32(make([]byte, 16), uint32(len(data))), data...))
	return sum[:]
}

// checkBinding rejects a token that was made for another connection or does not request mutual
// authentication.
func (c *Context) checkBinding(request *messages.APReq) error {
	sum := request.Authenticator.Cksum
	switch {
	case c.binding == nil:
		return nil
	case sum.CksumType != chksumtype.GSSAPI, len(sum.Checksum) < 4+bindingBytes, !bytes.Equal(sum.Checksum[4:4+bindingBytes], c.binding),
		!types.IsFlagSet(&request.APOptions, flags.APOptionMutualRequired):
		return errors.New("its token belongs to another connection: this may be a replay")
	default:
		return nil
	}
}

// PeerLogin is the dialing side of peer authentication.
type PeerLogin struct {
	ticket     Ticket
	connection string
	from       types.Authenticator // the authenticator that was sent; empty before then
	done       bool
}

// NewPeerLogin starts an exchange on the given connection.
func NewPeerLogin(ticket Ticket, connection string) *PeerLogin {
	return &PeerLogin{ticket: ticket, connection: connection}
}

// Done reports whether the exchange is complete and the peer has proved that it is the ticket's
// service.
func (l *PeerLogin) Done() bool { return l.done }

// Next takes the peer's message and returns the next token, or nil after the final reply.
func (l *PeerLogin) Next(response []byte) (token []byte, err error) {
	if fips140.Enforced() {
		return nil, errBindingFIPS
	}
	if l.from.AVNO == 0 {
		token, l.from, err = l.ticket.request(binding(l.connection, response), wantsProof)
		return token, err
	}
	err = l.check(response)
	l.done = err == nil
	return nil, err
}

// check verifies that the peer decrypted the ticket: its reply must echo a timestamp that only the
// session key reveals.
func (l *PeerLogin) check(response []byte) (err error) {
	defer contain(&err, errProof)
	if len(response) > MaxToken {
		return errProof
	}
	var mechanism asn1.ObjectIdentifier
	rest, err := asn1.UnmarshalWithParams(response, &mechanism, "application,explicit,tag:0")
	var reply messages.APRep
	if err != nil || !mechanism.Equal(gssapi.OIDKRB5.OID()) || !bytes.HasPrefix(rest, replyID) || reply.Unmarshal(rest[len(replyID):]) != nil {
		return errProof
	}
	text, err := crypto.DecryptEncPart(reply.EncPart, l.ticket.Session, keyusage.AP_REP_ENCPART)
	var part messages.EncAPRepPart
	if err != nil || part.Unmarshal(text) != nil || part.CTime.Unix() != l.from.CTime.Unix() || part.Cusec != l.from.Cusec {
		return errProof
	}
	return nil
}

var errProof = errors.New("the server could not decrypt the ticket, so its identity is unproven")
