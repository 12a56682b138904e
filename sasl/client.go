package sasl

import (
	"crypto/fips140"
	"crypto/subtle"
	"errors"
	"unicode/utf8"
)

// Login is the client side of a DIGEST-MD5 exchange, which starts with an empty token.
type Login struct {
	service        Service
	user, password string
	clientNonce    string
	expects        string // the server's expected proof that it knows the password
	done           bool
}

// NewLogin starts an exchange. clientNonce must be random.
func NewLogin(service Service, user, password, clientNonce string) *Login {
	return &Login{service: service, user: user, password: password, clientNonce: clientNonce}
}

// Done reports whether the exchange is complete and the server has proved that it knows the
// password.
func (l *Login) Done() bool { return l.done }

// Next takes the server's reply and returns the next token, or nil after the final reply.
func (l *Login) Next(reply []byte) (token []byte, err error) {
	if fips140.Enforced() {
		return nil, errFIPS
	}
	said, err := directives(reply)
	if err != nil {
		return nil, errors.New("the server's reply is not a DIGEST-MD5 token")
	}
	if l.expects != "" {
		l.done = subtle.ConstantTimeCompare([]byte(l.expects), []byte(said["rspauth"])) == 1
		if !l.done {
			return nil, errors.New("the server does not know the password, so its identity is unproven")
		}
		return nil, nil
	}
	if said["nonce"] == "" {
		return nil, errors.New("the server does not support DIGEST-MD5 authentication")
	}
	p := proof{
		user: latin1(l.user), password: latin1(l.password), realm: said["realm"],
		nonce: said["nonce"], clientNonce: l.clientNonce, uri: l.service.uri,
	}
	l.expects = p.confirmation()
	return []byte("charset=utf-8,username=" + quote(l.user) + ",realm=" + quote(p.realm) + ",nonce=" + quote(p.nonce) + ",nc=" + firstUse +
		",cnonce=" + quote(l.clientNonce) + ",digest-uri=" + quote(l.service.uri) + ",qop=" + quality + ",response=" + p.response()), nil
}

// Check returns an error if no server could accept the user name and password.
func Check(user, password string) error {
	switch {
	case user == "":
		return errors.New("the user name is empty")
	case !utf8.ValidString(user) || !utf8.ValidString(password):
		return errors.New("the user name or password is not valid UTF-8")
	default:
		return nil
	}
}
