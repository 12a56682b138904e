package kerberos

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	// maxSkew is the allowed clock skew between client, server and KDC.
	maxSkew = 5 * time.Minute
	// MaxToken is the maximum size of a token. Active Directory tickets can reach 48 KB.
	MaxToken = 64 << 10
)

// The flags of a wrapped message.
const (
	fromAcceptor   = 1
	sealed         = 2
	acceptorSubkey = 4
)

var (
	requestID = []byte{1, 0}
	replyID   = []byte{2, 0}

	errToken = errors.New("its token is not a Kerberos token")
)

// Context is a GSS-API security context: the key and sequence numbers that a client and this server
// share.
type Context struct {
	service *Service
	binding []byte // the required channel binding, or nil
	key     types.EncryptionKey
	flags   byte
	next    uint64
}

// Begin returns a new context for an inbound client.
func (s *Service) Begin() *Context { return &Context{service: s} }

// Accept verifies a client's ticket and returns its principal. If the client requests mutual
// authentication, the reply carries the server's proof.
func (c *Context) Accept(token []byte) (response []byte, client string, err error) {
	defer contain(&err, errToken)
	request, err := parseRequest(token)
	if err != nil {
		return nil, "", err
	}
	err = c.verify(request)
	if err != nil {
		return nil, "", err
	}
	from, ticket := &request.Authenticator, &request.Ticket.DecryptedEncPart
	if slices.ContainsFunc(ticket.CName.NameString, func(part string) bool { return strings.Contains(part, "/") }) {
		return nil, "", fmt.Errorf("a component of its principal %.100q contains a /, which makes the name ambiguous", ticket.CName.NameString)
	}
	err = c.checkBinding(request)
	if err != nil {
		return nil, "", err
	}
	if !c.service.once(sha256.Sum256(request.EncryptedAuthenticator.Cipher)) {
		return nil, "", errors.New("its token was used before: this may be a replay")
	}
	c.flags = fromAcceptor
	c.next = uint64(uint32(from.SeqNumber))
	c.key = ticket.Key
	if len(from.SubKey.KeyValue) > 0 {
		c.key = from.SubKey
	}
	if !isModern(c.key.KeyType) {
		return nil, "", fmt.Errorf("its ticket uses the unsupported encryption type %d: enable AES for the principal", c.key.KeyType)
	}
	if types.IsFlagSet(&request.APOptions, flags.APOptionMutualRequired) {
		response, err = c.reply(ticket.Key, from)
		if err != nil {
			return nil, "", err
		}
	}
	return response, ticket.CName.PrincipalNameString() + "@" + ticket.CRealm, nil
}

// parseRequest parses a client's initial token: the mechanism OID and an AP-REQ.
func parseRequest(token []byte) (*messages.APReq, error) {
	switch {
	case len(token) == 0:
		return nil, errors.New("it presented no Kerberos ticket: is it configured for password authentication?")
	case len(token) > MaxToken:
		return nil, errors.New("its token is too long")
	}
	var mechanism asn1.ObjectIdentifier
	rest, err := asn1.UnmarshalWithParams(token, &mechanism, "application,explicit,tag:0")
	request := &messages.APReq{}
	if err != nil || !mechanism.Equal(gssapi.OIDKRB5.OID()) || !bytes.HasPrefix(rest, requestID) || request.Unmarshal(rest[len(requestID):]) != nil ||
		len(request.Ticket.SName.NameString) == 0 {
		return nil, errToken
	}
	return request, nil
}

// verify decrypts and validates a ticket and its authenticator.
func (c *Context) verify(request *messages.APReq) error {
	t := &request.Ticket
	key, err := c.service.key(t.SName, t.Realm, t.EncPart.KVNO, t.EncPart.EType)
	if err != nil {
		return err
	}
	text, err := crypto.DecryptEncPart(t.EncPart, key, keyusage.KDC_REP_TICKET)
	if err != nil || t.DecryptedEncPart.Unmarshal(text) != nil {
		return fmt.Errorf("cannot decrypt its ticket: regenerate the keytab for %.100q", t.SName.PrincipalNameString())
	}
	ticket := &t.DecryptedEncPart
	from := &request.Authenticator
	now := c.service.now()
	begins := ticket.StartTime
	if begins.IsZero() {
		begins = ticket.AuthTime
	}
	switch {
	case begins.After(now.Add(maxSkew)) || types.IsFlagSet(&ticket.Flags, flags.Invalid):
		return errors.New("its ticket is not valid yet")
	case ticket.EndTime.Add(maxSkew).Before(now):
		return errors.New("its ticket has expired: it needs a new one")
	case request.DecryptAuthenticator(ticket.Key) != nil, !from.CName.Equal(ticket.CName), from.CRealm != ticket.CRealm:
		return errors.New("its ticket belongs to another principal")
	}
	if skew := now.Sub(from.CTime); skew.Abs() > maxSkew {
		return fmt.Errorf("its clock differs from this server's by %v: synchronize the clocks", skew.Round(time.Second))
	}
	return nil
}

// isModern reports whether a key of this type supports RFC 4121 message protection.
func isModern(kind int32) bool {
	switch kind {
	case etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA256_128, etypeID.AES256_CTS_HMAC_SHA384_192:
		return true
	default:
		return false
	}
}

// reply proves that this server has decrypted the ticket. It carries a fresh key, so recorded
// messages cannot be replayed.
func (c *Context) reply(session types.EncryptionKey, from *types.Authenticator) ([]byte, error) {
	c.key = newKey(c.key)
	var first [4]byte
	_, _ = rand.Read(first[:])
	c.flags |= acceptorSubkey
	c.next = uint64(binary.BigEndian.Uint32(first[:]) >> 2)
	text, err := asn1.Marshal(messages.EncAPRepPart{CTime: from.CTime, Cusec: from.Cusec, Subkey: c.key, SequenceNumber: int64(c.next)})
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(text, asnAppTag.EncAPRepPart), session, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	text, err = asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: encrypted})
	if err != nil {
		return nil, err
	}
	return frame(replyID, asn1tools.AddASNAppTag(text, asnAppTag.APREP))
}

// newKey returns a random key of the same type. The library generates keys of the newest type too
// short.
func newKey(like types.EncryptionKey) types.EncryptionKey {
	value := make([]byte, len(like.KeyValue))
	_, _ = rand.Read(value)
	return types.EncryptionKey{KeyType: like.KeyType, KeyValue: value}
}

// frame prefixes a Kerberos message with the mechanism OID.
func frame(id, message []byte) ([]byte, error) {
	token, err := asn1.Marshal(gssapi.OIDKRB5.OID())
	return asn1tools.AddASNAppTag(slices.Concat(token, id, message), 0), err
}

// Wrap signs a message to the client.
func (c *Context) Wrap(message []byte) (_ []byte, err error) {
	defer contain(&err, errToken) // the client has chosen the key
	kind, err := crypto.GetEtype(c.key.KeyType)
	if err != nil {
		return nil, err
	}
	token := gssapi.WrapToken{Flags: c.flags, EC: uint16(kind.GetHMACBitLength() / 8), SndSeqNum: c.next, Payload: message}
	c.next++
	if err := token.SetCheckSum(c.key, keyusage.GSSAPI_ACCEPTOR_SEAL); err != nil {
		return nil, err
	}
	return token.Marshal()
}

// Unwrap verifies a message that the client has signed and returns its payload.
func (c *Context) Unwrap(token []byte) (message []byte, err error) {
	defer contain(&err, errToken)
	if len(token) < gssapi.HdrLen || len(token) > MaxToken {
		return nil, errToken
	}
	// Some clients rotate the bytes after the header to the right.
	body := token[gssapi.HdrLen:]
	if turned := int(binary.BigEndian.Uint16(token[6:])); turned > 0 && len(body) > 0 {
		turned %= len(body)
		token = bytes.Join([][]byte{token[:gssapi.HdrLen], body[turned:], body[:turned]}, nil)
	}
	var w gssapi.WrapToken
	if w.Unmarshal(token, false) != nil || w.Flags&sealed != 0 {
		return nil, errToken
	}
	if right, err := w.Verify(c.key, keyusage.GSSAPI_INITIATOR_SEAL); !right || err != nil {
		return nil, errors.New("its message is not signed with the ticket's session key")
	}
	return w.Payload, nil
}
