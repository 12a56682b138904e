package sasl

import (
	"crypto/md5"
	"encoding/hex"
	"errors"
	"unicode/utf8"
)

// DigestMD5 is the SASL name of the password mechanism.
const DigestMD5 = "DIGEST-MD5"

const (
	firstUse = "00000001" // the nonce count; nonces are never reused
	quality  = "auth"     // authentication only, without integrity or confidentiality
)

// errFIPS rejects an exchange in which MD5 would panic.
var errFIPS = errors.New("GODEBUG=fips140=only forbids the MD5 in DIGEST-MD5: authenticate with certificates")

// Service identifies what a client authenticates to. Both sides hash it, so a token for one service
// is useless at another.
type Service struct{ realm, uri string }

// ForClients is the service for clients. ZooKeeper uses this name on every host, and clients expect
// it.
var ForClients = Service{"zk-sasl-md5", "zookeeper/zk-sasl-md5"}

// ForServers returns the service for peers. connection identifies the connection, so that one
// server's challenge cannot be relayed to another.
func ForServers(connection string) Service {
	return Service{"zk-quorum-sasl-md5", "zookeeper-quorum/zk-quorum-sasl-md5/" + connection}
}

// proof is what both sides hash.
type proof struct {
	user, realm, password string
	nonce, clientNonce    string
	authzid, uri          string
}

// response returns the client's proof of the password, and confirmation the server's.
func (p *proof) response() string     { return p.hash("AUTHENTICATE:" + p.uri) }
func (p *proof) confirmation() string { return p.hash(":" + p.uri) }

func (p *proof) hash(a2 string) string {
	secret := md5.Sum([]byte(p.user + ":" + p.realm + ":" + p.password))
	a1 := string(secret[:]) + ":" + p.nonce + ":" + p.clientNonce
	if p.authzid != "" {
		a1 += ":" + p.authzid
	}
	return hexMD5(hexMD5(a1) + ":" + p.nonce + ":" + firstUse + ":" + p.clientNonce + ":" + quality + ":" + hexMD5(a2))
}

func hexMD5(s string) string {
	sum := md5.Sum([]byte(s))
	return hex.EncodeToString(sum[:])
}

// latin1 converts s from UTF-8 to ISO 8859-1, in which RFC 2831 hashes the names and passwords that
// it can represent.
func latin1(s string) string {
	b := make([]byte, 0, len(s))
	for _, r := range s {
		if r > 0xff {
			return s
		}
		b = append(b, byte(r))
	}
	return string(b)
}

// fromLatin1 converts s from ISO 8859-1 to UTF-8.
func fromLatin1(s string) string {
	b := make([]byte, 0, len(s))
	for i := range len(s) {
		b = utf8.AppendRune(b, rune(s[i]))
	}
	return string(b)
}
