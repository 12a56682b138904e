package kerberos

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/stretchr/testify/require"
)

const (
	realm = "HERE"
	zoo1  = "zookeeper/zoo1"
)

// modern are the types of keys but the newest, for which the library issues no ticket that it could open.
var modern = []int32{etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA256_128}

// keysOf returns a keytab, as a KDC knows the keys, too.
func keysOf(t testing.TB, password string, version uint8, names ...string) *keytab.Keytab {
	k := keytab.New()
	for _, name := range names {
		for _, kind := range append([]int32{etypeID.RC4_HMAC}, modern...) {
			require.NoError(t, k.AddEntry(name, realm, password, time.Now(), version, kind))
		}
	}
	return k
}

func write(t testing.TB, path string, k *keytab.Keytab) {
	text, err := k.Marshal()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, text, 0o600))
}

func open(t testing.TB, k *keytab.Keytab, principal string) (*Service, string) {
	path := filepath.Join(t.TempDir(), "keytab")
	write(t, path, k)
	s, err := Open(path, principal, time.Now)
	require.NoError(t, err)
	return s, path
}

// issue returns a ticket of bob for a server, as a KDC does that has its keys.
func issue(t testing.TB, k *keytab.Keytab, server string, kind int32, begins, ends time.Duration) Ticket {
	return issueTo(t, types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, "bob"), k, server, kind, begins, ends)
}

func issueTo(t testing.TB, owner types.PrincipalName, k *keytab.Keytab, server string, kind int32, begins, ends time.Duration) Ticket {
	now := time.Now().UTC()
	ticket, key, err := messages.NewTicket(owner, realm, types.NewPrincipalName(nametype.KRB_NT_SRV_INST, server), realm, types.NewKrbFlags(), k, kind, 1,
		now, now.Add(begins), now.Add(ends), now.Add(ends))
	require.NoError(t, err)
	return Ticket{Ticket: ticket, Session: key, Name: owner, Realm: realm}
}

// Who has a ticket is let in, and each side sees that the other one has the key. A second use is refused.
func TestLogin(t *testing.T) {
	keys := keysOf(t, "secret", 1, zoo1)
	s, _ := open(t, keys, zoo1+"@"+realm)
	for _, kind := range modern {
		login, first, err := NewLogin(issue(t, keys, zoo1, kind, 0, time.Hour))
		require.NoError(t, err)
		context := s.Begin()
		answer, client, err := context.Accept(first)
		require.NoError(t, err)
		require.Nil(t, answer, "the client does not ask for one")
		require.Equal(t, "bob@HERE", client)
		offer, err := context.Wrap([]byte{1, 0, 0, 0})
		require.NoError(t, err)
		second, err := login.Next(offer)
		require.NoError(t, err)
		message, err := context.Unwrap(second)
		require.NoError(t, err)
		require.Equal(t, []byte{1, 0, 0, 0}, message)
		_, err = login.Next(nil)
		require.NoError(t, err)
		require.True(t, login.Done())

		turned := append(bytes.Clone(second[:gssapi.HdrLen]), append(bytes.Clone(second[len(second)-3:]), second[gssapi.HdrLen:len(second)-3]...)...)
		turned[7] = 3
		message, err = context.Unwrap(turned)
		require.NoError(t, err, "as Heimdal sends it")
		require.Equal(t, []byte{1, 0, 0, 0}, message)

		_, _, err = s.Begin().Accept(first)
		require.ErrorContains(t, err, "used before")
		_, err = s.Begin().Unwrap(second)
		require.Error(t, err)
		for i := range second {
			changed := bytes.Clone(second)
			changed[i] ^= 1
			if message, err = context.Unwrap(changed); err == nil {
				require.Contains(t, []int{4, 5, 6, 7}, i, "only these are not signed")
				require.Equal(t, []byte{1, 0, 0, 0}, message)
			}
		}
	}
}

// A client that wants a proof first gets one, with a new key for what follows.
func TestMutualLogin(t *testing.T) {
	keys := keysOf(t, "secret", 1, zoo1)
	s, _ := open(t, keys, "*")
	ticket := issue(t, keys, zoo1, etypeID.AES256_CTS_HMAC_SHA1_96, 0, time.Hour)
	from, err := types.NewAuthenticator(realm, ticket.Name)
	require.NoError(t, err)
	request, err := messages.NewAPReq(ticket.Ticket, ticket.Session, from)
	require.NoError(t, err)
	types.SetFlag(&request.APOptions, flags.APOptionMutualRequired)
	text, err := request.Marshal()
	require.NoError(t, err)
	token, err := frame(requestID, text)
	require.NoError(t, err)

	context := s.Begin()
	answer, _, err := context.Accept(token)
	require.NoError(t, err)
	var mechanism asn1.ObjectIdentifier
	rest, err := asn1.UnmarshalWithParams(answer, &mechanism, "application,explicit,tag:0")
	require.NoError(t, err)
	require.Equal(t, replyID, rest[:2])
	var reply messages.APRep
	require.NoError(t, reply.Unmarshal(rest[2:]))
	text, err = crypto.DecryptEncPart(reply.EncPart, ticket.Session, keyusage.AP_REP_ENCPART)
	require.NoError(t, err)
	var part messages.EncAPRepPart
	require.NoError(t, part.Unmarshal(text))
	require.Equal(t, from.CTime.Unix(), part.CTime.Unix())
	require.Equal(t, from.Cusec, part.Cusec)
	require.Equal(t, context.key, part.Subkey)
	offer, err := context.Wrap([]byte("x"))
	require.NoError(t, err)
	var w gssapi.WrapToken
	require.NoError(t, w.Unmarshal(offer, true))
	require.EqualValues(t, part.SequenceNumber, w.SndSeqNum)
	right, err := w.Verify(part.Subkey, keyusage.GSSAPI_ACCEPTOR_SEAL)
	require.NoError(t, err)
	require.True(t, right)
}

// Each ticket that does not count says what to mend.
func TestRefusedTickets(t *testing.T) {
	const kind = etypeID.AES256_CTS_HMAC_SHA1_96
	keys := keysOf(t, "secret", 1, zoo1, "zookeeper/zoo2")
	s, _ := open(t, keys, zoo1+"@"+realm)
	first := func(ticket Ticket) []byte {
		_, token, err := NewLogin(ticket)
		require.NoError(t, err)
		return token
	}
	eve := issue(t, keys, zoo1, kind, 0, time.Hour)
	eve.Name = types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, "eve")
	nameless := issue(t, keys, zoo1, kind, 0, time.Hour)
	nameless.Ticket.SName.NameString = []string{""}
	disguised := issueTo(t, types.PrincipalName{NameType: nametype.KRB_NT_PRINCIPAL, NameString: []string{"zookeeper/zoo2"}}, keys, zoo1, kind, 0, time.Hour)
	good := first(issue(t, keys, zoo1, kind, 0, time.Hour))
	for want, token := range map[string][]byte{
		`ticket is for "zookeeper/zoo2@HERE", but this server is "zookeeper/zoo1@HERE"`: first(issue(t, keys, "zookeeper/zoo2", kind, 0, time.Hour)),
		"cannot decrypt its ticket":       first(issue(t, keysOf(t, "other", 1, zoo1), zoo1, kind, 0, time.Hour)),
		"has expired":                     first(issue(t, keys, zoo1, kind, -time.Hour, -6*time.Minute)),
		"not valid yet":                   first(issue(t, keys, zoo1, kind, 6*time.Minute, time.Hour)),
		"belongs to another principal":    first(eve),
		`ticket is for "@HERE"`:           first(nameless),
		"enable AES for the principal":    first(issue(t, keys, zoo1, etypeID.RC4_HMAC, 0, time.Hour)),
		"makes the name ambiguous":        first(disguised),
		"its token is too long":           make([]byte, 10<<20),
		"it presented no Kerberos ticket": nil,
		errToken.Error():                  good[:len(good)-1],
		"not a Kerberos token":            []byte("charset=utf-8,username=\"bob\""),
	} {
		answer, client, err := s.Begin().Accept(token)
		require.ErrorContains(t, err, want)
		require.Empty(t, answer)
		require.Empty(t, client)
	}
	s.now = func() time.Time { return time.Now().Add(10 * time.Minute) }
	_, _, err := s.Begin().Accept(good)
	require.ErrorContains(t, err, "its clock differs from this server's by 10m")
}

// Uses are forgotten when they cannot be repeated any more.
func TestUses(t *testing.T) {
	u, now := uses{}, time.Now()
	for i := range 10_000 {
		use := [32]byte{byte(i), byte(i >> 8)}
		require.True(t, u.add(use, now))
		require.False(t, u.add(use, now.Add(maxSkew)))
		now = now.Add(time.Second)
		require.LessOrEqual(t, len(u), 1025)
	}
}

// A new keytab is put in force, and a broken one is not.
func TestKeytabChanges(t *testing.T) {
	keys := keysOf(t, "secret", 1, zoo1)
	s, path := open(t, keys, zoo1+"@"+realm)
	accepts := func(k *keytab.Keytab) bool {
		_, token, err := NewLogin(issue(t, k, zoo1, etypeID.AES256_CTS_HMAC_SHA1_96, 0, time.Hour))
		require.NoError(t, err)
		_, _, err = s.Begin().Accept(token)
		return err == nil
	}
	changed, err := s.Refresh()
	require.NoError(t, err)
	require.False(t, changed)
	for text, want := range map[string]string{"": "is not a keytab", "\x05\x02\x00\x00\x00\x10secretkey": "is not a keytab", "secret": "is not a keytab"} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		_, err = s.Refresh()
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "secret")
		require.True(t, accepts(keys))
	}
	write(t, path, keysOf(t, "secret", 1, "zookeeper/zoo2"))
	_, err = s.Refresh()
	require.ErrorContains(t, err, `has no key for "zookeeper/zoo1@HERE", only for ["zookeeper/zoo2@HERE"]`)
	others := keysOf(t, "other", 1, zoo1, zoo1, zoo1)
	write(t, path, others)
	changed, err = s.Refresh()
	require.NoError(t, err)
	require.True(t, changed)
	require.True(t, accepts(others))
	require.False(t, accepts(keys))
	_, err = Open(filepath.Join(t.TempDir(), "none"), "*", time.Now)
	require.ErrorIs(t, err, os.ErrNotExist)
}

// What nobody has signed lets nobody in, and harms nothing.
func FuzzAccept(f *testing.F) {
	keys := keysOf(f, "secret", 1, zoo1)
	s, _ := open(f, keys, "*")
	_, good, err := NewLogin(issue(f, keysOf(f, "other", 1, zoo1), zoo1, etypeID.AES256_CTS_HMAC_SHA1_96, 0, time.Hour))
	require.NoError(f, err)
	f.Add(good)
	f.Add([]byte{0x60, 0x0b, 0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 0x01, 0x02, 0x02})
	f.Fuzz(func(t *testing.T, token []byte) {
		_, client, err := s.Begin().Accept(token)
		require.Error(t, err)
		require.Empty(t, client)
		context := s.Begin()
		context.key = types.EncryptionKey{KeyType: etypeID.AES256_CTS_HMAC_SHA1_96, KeyValue: make([]byte, 32)}
		_, err = context.Unwrap(token)
		require.Error(t, err)
	})
}

// A ticket is decrypted with the key of its version, or else with the highest version.
func TestKeyVersions(t *testing.T) {
	const kind = etypeID.AES256_CTS_HMAC_SHA1_96
	old, current, both := keysOf(t, "old", 1, zoo1), keysOf(t, "new", 1, zoo1), keysOf(t, "new", 3, zoo1)
	both.Entries = append(both.Entries, old.Entries...)
	s, _ := open(t, both, zoo1)
	for _, c := range []struct {
		keys     *keytab.Keytab
		version  int
		accepted bool
	}{{old, 1, true}, {current, 3, true}, {current, 4, true}, {current, 0, true}, {old, 4, false}, {current, 1, false}} {
		ticket := issue(t, c.keys, zoo1, kind, 0, time.Hour)
		ticket.Ticket.EncPart.KVNO = c.version
		_, token, err := NewLogin(ticket)
		require.NoError(t, err)
		_, _, err = s.Begin().Accept(token)
		require.Equal(t, c.accepted, err == nil, "version %d: %v", c.version, err)
	}
}

// The library panics on a ciphertext that is shorter than its checksum.
func TestShortCiphertext(t *testing.T) {
	keys := keysOf(t, "secret", 1, zoo1)
	s, _ := open(t, keys, zoo1)
	ticket := issue(t, keys, zoo1, etypeID.AES256_CTS_HMAC_SHA1_96, 0, time.Hour)
	ticket.Ticket.EncPart.Cipher = []byte{1}
	_, token, err := NewLogin(ticket)
	require.NoError(t, err)
	_, client, err := s.Begin().Accept(token)
	require.Error(t, err)
	require.Empty(t, client)
}
