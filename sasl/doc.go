// Package sasl implements the SASL mechanisms that ZooKeeper uses: DIGEST-MD5 (RFC 2831) for the
// passwords of clients and servers, and GSSAPI (RFC 4752) for clients' tickets, which package
// kerberos verifies. It also parses JAAS files.
//
// It deals only with tokens and the identities they prove. The client protocol carries the tokens,
// and ACLs decide what an identity may do. It uses no clock, files or randomness of its own.
//
// Invariants:
//   - A token proves a password only once, in the exchange that asked for it.
//   - No error or formatted value reveals a password.
package sasl
