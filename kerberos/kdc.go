package kerberos

import (
	"context"
	"crypto/fips140"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	kdcTimeout  = 3 * time.Second // timeout before the next KDC is tried
	maxResponse = 1 << 20
	maxHops     = 5 // cross-realm referrals
	granting    = "krbtgt"
)

// modernTypes lists the supported encryption types in order of preference.
var modernTypes = []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128}

// Door provides network access to the KDC.
type Door struct {
	// Dial opens a TCP connection.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// LookupSRV behaves like net.Resolver.LookupSRV.
	LookupSRV func(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
}

// account is a principal and its keys, used to request tickets from the KDC.
type account struct {
	name     types.PrincipalName
	realm    string
	keys     *keytab.Keytab
	settings *config.Config
	door     Door
}

// grant is a ticket as issued by a KDC.
type grant struct {
	ticket messages.Ticket
	key    types.EncryptionKey
	ends   time.Time
}

// logIn obtains a ticket-granting ticket.
func (a *account) logIn(ctx context.Context) (g grant, err error) {
	defer contain(&err, errBadResponse)
	a.settings.LibDefaults.DefaultTktEnctypeIDs = nil
	stamp := types.PAData{PADataType: patype.PA_ENC_TIMESTAMP}
	for _, kind := range modernTypes {
		found := selectKey(a.keys, a.name, a.realm, 0, kind).Entries
		if len(found) == 0 {
			continue
		}
		a.settings.LibDefaults.DefaultTktEnctypeIDs = append(a.settings.LibDefaults.DefaultTktEnctypeIDs, kind)
		if stamp.PADataValue == nil {
			stamp.PADataValue, err = timestamp(found[0].Key, int(found[0].KVNO))
			if err != nil {
				return g, err
			}
		}
	}
	if stamp.PADataValue == nil {
		return g, fmt.Errorf("the keytab has no AES key for %q: regenerate it with ktadd", a)
	}
	request, err := messages.NewASReqForTGT(a.realm, a.settings, a.name)
	if err != nil {
		return g, err
	}
	request.PAData = types.PADataSequence{stamp}
	text, err := request.Marshal()
	if err != nil {
		return g, err
	}
	response, err := a.ask(ctx, a.realm, text, a.String())
	if err != nil {
		return g, err
	}
	var reply messages.ASRep
	err = reply.Unmarshal(response)
	if err != nil {
		return g, errBadResponse
	}
	key := selectKey(a.keys, a.name, a.realm, reply.EncPart.KVNO, reply.EncPart.EType)
	for i := range key.Entries {
		key.Entries[i].KVNO = uint32(reply.EncPart.KVNO) // the library insists on the KDC's version
	}
	owner := credentials.NewFromPrincipalName(a.name, a.realm).WithKeytab(key)
	_, err = reply.DecryptEncPart(owner)
	if err != nil {
		return g, errOtherKey
	}
	if right, err := reply.Verify(a.settings, owner, request); !right || err != nil {
		return g, errBadResponse
	}
	return grant{reply.Ticket, reply.DecryptedEncPart.Key, reply.DecryptedEncPart.EndTime}, nil
}

// timestamp returns pre-authentication data that proves possession of the key.
func timestamp(key types.EncryptionKey, version int) ([]byte, error) {
	text, err := types.GetPAEncTSEncAsnMarshalled()
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(text, key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, version)
	if err != nil {
		return nil, err
	}
	return encrypted.Marshal()
}

// ticketFor obtains a service ticket, following cross-realm referrals.
func (a *account) ticketFor(ctx context.Context, g grant, service, realm string) (_ grant, err error) {
	defer contain(&err, errBadResponse)
	a.settings.LibDefaults.DefaultTGSEnctypeIDs = modernTypes
	at := a.realm
	for range maxHops {
		name, arrived := types.NewPrincipalName(nametype.KRB_NT_SRV_INST, service), at == realm
		if !arrived {
			name = types.NewPrincipalName(nametype.KRB_NT_SRV_INST, granting+"/"+realm)
		}
		request, err := messages.NewTGSReq(a.name, at, a.settings, g.ticket, g.key, name, false)
		if err != nil {
			return g, err
		}
		text, err := request.Marshal()
		if err != nil {
			return g, err
		}
		response, err := a.ask(ctx, at, text, name.PrincipalNameString()+"@"+at)
		if err != nil {
			return g, err
		}
		var reply messages.TGSRep
		if reply.Unmarshal(response) != nil || reply.DecryptEncPart(g.key) != nil || len(reply.Ticket.SName.NameString) == 0 {
			return g, errBadResponse
		}
		if right, err := reply.Verify(a.settings, request); !right || err != nil {
			return g, errBadResponse
		}
		g = grant{reply.Ticket, reply.DecryptedEncPart.Key, reply.DecryptedEncPart.EndTime}
		parts := g.ticket.SName.NameString
		if parts[0] != granting {
			return g, nil
		}
		at = parts[len(parts)-1]
		if arrived {
			realm = at // the KDC referred us to another realm
		}
	}
	return g, fmt.Errorf("too many KDC referrals for %q: check the cross-realm trust configuration", service+"@"+realm)
}

// String returns the name of the principal.
func (a *account) String() string { return a.name.PrincipalNameString() + "@" + a.realm }

var (
	errSilent      = errors.New("no response over TCP from any KDC")
	errBadResponse = errors.New("the KDC's response does not match the request, or its clock differs from this server's: synchronize the clocks")
	errOtherKey    = errors.New("the keytab's key does not match the KDC's: regenerate the keytab with ktadd")
)

// contain, when deferred, converts a panic into the given error. The library can panic on malformed
// input, so every function that passes it any must do this. In strict FIPS mode, it also panics on
// the encryption types with SHA-1.
func contain(err *error, as error) {
	switch r := recover(); {
	case r == nil:
	case fips140.Enforced():
		*err = fmt.Errorf("%w, or its encryption type is one that GODEBUG=fips140=only forbids (%v)", as, r)
	default:
		*err = as
	}
}

// ask tries the KDCs of a realm in turn until one responds. about is the principal that the request
// concerns.
func (a *account) ask(ctx context.Context, realm string, request []byte, about string) ([]byte, error) {
	addresses, err := a.addresses(ctx, realm)
	if err != nil {
		return nil, err
	}
	var silent []string
	for _, address := range addresses {
		response, err := exchange(ctx, a.door, address, request)
		if err != nil {
			silent = append(silent, fmt.Sprintf("%s: %v", address, err))
			continue
		}
		var refusal messages.KRBError
		if refusal.Unmarshal(response) == nil {
			return nil, refused(refusal.ErrorCode, about)
		}
		return response, nil
	}
	return nil, fmt.Errorf("%w of %s: is it running, and is its address in krb5.conf correct? %s", errSilent, realm, strings.Join(silent, "; "))
}

// addresses returns the addresses of a realm's KDCs.
func (a *account) addresses(ctx context.Context, realm string) (all []string, err error) {
	for _, r := range a.settings.Realms {
		if r.Realm == realm {
			all = append(all, r.KDC...)
		}
	}
	if len(all) > 0 {
		return all, nil
	}
	if !a.settings.LibDefaults.DNSLookupKDC {
		return nil, fmt.Errorf("krb5.conf names no kdc for %s: add one under [realms], or set dns_lookup_kdc = true", realm)
	}
	ctx, cancel := context.WithTimeout(ctx, kdcTimeout)
	defer cancel()
	_, records, err := a.door.LookupSRV(ctx, "kerberos", "tcp", realm)
	for _, r := range records {
		all = append(all, net.JoinHostPort(strings.TrimSuffix(r.Target, "."), strconv.Itoa(int(r.Port))))
	}
	if len(all) > 0 {
		return all, nil
	}
	return nil, fmt.Errorf("no KDC found for %s: add one to krb5.conf: %w", realm, err)
}

// exchange sends a request to one KDC and returns its response.
func exchange(ctx context.Context, door Door, address string, request []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, kdcTimeout)
	defer cancel()
	conn, err := door.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	response, err := converse(conn, request)
	if err != nil && ctx.Err() != nil { // the timeout closed the connection
		return nil, fmt.Errorf("timed out after %v", kdcTimeout)
	}
	return response, err
}

// converse writes a request and reads the response, both length-prefixed (RFC 4120, 7.2.2).
func converse(conn net.Conn, request []byte) ([]byte, error) {
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)); err != nil {
		return nil, err
	}
	var length [4]byte
	if _, err := io.ReadFull(conn, length[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > maxResponse {
		return nil, errors.New("not a KDC")
	}
	response, err := io.ReadAll(io.LimitReader(conn, int64(n)))
	if err == nil && len(response) < int(n) {
		err = io.ErrUnexpectedEOF
	}
	return response, err
}

// refused converts a KDC error code into an error with advice.
func refused(code int32, about string) error {
	switch code {
	case errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		return fmt.Errorf("the KDC does not know %q: create it with addprinc, or correct the name", about)
	case errorcode.KDC_ERR_PREAUTH_FAILED:
		return errOtherKey
	case errorcode.KRB_AP_ERR_SKEW:
		return errors.New("this server's clock differs from the KDC's: synchronize the clocks")
	case errorcode.KDC_ERR_ETYPE_NOSUPP:
		return fmt.Errorf("the KDC has no AES key for %q: enable AES for it and regenerate its keytab", about)
	default:
		return fmt.Errorf("the KDC refuses %q: %s", about, errorcode.Lookup(code))
	}
}
