package sasl

import (
	"crypto/fips140"
	"crypto/subtle"
	"errors"
	"fmt"
	"unicode/utf8"
)

// Exchange is the server side of a DIGEST-MD5 exchange. The server sends a nonce, and each side
// then proves that it knows the password.
type Exchange struct {
	service Service
	users   *Users
	nonce   string
	asked   bool // the nonce has been sent
	ended   bool
}

// Begin starts authenticating a client. nonce must be random and never reused.
func (u *Users) Begin(service Service, nonce string) *Exchange {
	return &Exchange{service: service, users: u, nonce: nonce}
}

// Next takes the client's next token and returns the reply. The exchange ends when it returns the
// authenticated user, or an error, which is worded for the operator.
func (e *Exchange) Next(token []byte) (reply []byte, user string, err error) {
	switch {
	case e.ended:
		return nil, "", errors.New("its SASL exchange has already ended")
	case fips140.Enforced():
		return nil, "", errFIPS
	case !e.asked && len(token) > 0:
		e.ended = true
		return nil, "", errors.New("DIGEST-MD5 requires an empty first token: it uses another mechanism, or is replaying an old token")
	case !e.asked:
		e.asked = true
		return []byte("realm=" + quote(e.service.realm) + ",nonce=" + quote(e.nonce) + ",qop=" + quote(quality) + ",charset=utf-8,algorithm=md5-sess"), "", nil
	default:
		e.ended = true
		return e.verify(token)
	}
}

// verify checks the client's response against its password.
func (e *Exchange) verify(token []byte) (reply []byte, user string, err error) {
	said, err := directives(token)
	if err != nil {
		return nil, "", err
	}
	name := said["username"]
	if said["charset"] == "" && !e.users.Has(name) { // pure-sasl, which kazoo uses, writes UTF-8 without saying so
		name = fromLatin1(name)
	}
	switch password, known := e.users.passwords[name]; {
	case name == "":
		return nil, "", errors.New("it names no user")
	case !utf8.ValidString(name):
		return nil, "", errors.New("its user name is not valid UTF-8")
	case said["nonce"] != e.nonce || said["nc"] != firstUse:
		return nil, "", errors.New("its token belongs to another exchange: this may be a replay")
	case said["realm"] != e.service.realm, !equalFold(said["digest-uri"], e.service.uri):
		return nil, "", fmt.Errorf("it is authenticating to a service other than %s", e.service.uri)
	case said["qop"] != "" && said["qop"] != quality:
		return nil, "", errors.New("it requests a SASL security layer, which is not supported: use TLS instead")
	case said["cnonce"] == "" || said["response"] == "":
		return nil, "", errMalformed
	case !known:
		return nil, "", fmt.Errorf("there is no user %.40q in the JAAS file", name)
	default:
		p := proof{
			realm: e.service.realm, nonce: e.nonce, clientNonce: said["cnonce"], authzid: said["authzid"], uri: said["digest-uri"],
		}
		// Clients differ in how they encode non-ASCII text before hashing.
		for _, encode := range []func(string) string{latin1, func(s string) string { return s }} {
			p.user, p.password = encode(name), encode(password)
			if subtle.ConstantTimeCompare([]byte(p.response()), []byte(said["response"])) == 1 {
				return []byte("rspauth=" + p.confirmation()), name, nil
			}
		}
		return nil, "", fmt.Errorf("wrong password for user %.40q", name)
	}
}

// equalFold compares ASCII case-insensitively. Unicode folding would accept a Kelvin sign for a k.
func equalFold(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if lower(a[i]) != lower(b[i]) {
			return false
		}
	}
	return true
}

func lower(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}
