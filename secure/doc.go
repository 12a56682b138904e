// Package secure builds crypto/tls configurations from ZooKeeper's TLS settings, ssl.* for clients
// and ssl.quorum.* for connections between servers. It handles Java's protocol and cipher suite
// names, the key store formats (JKS, PKCS12 and PEM), host name verification, revocation lists, and
// reloading all of these at run time.
//
// Invariants:
//
//   - Each connection is verified against the files as they were when it began. Changed files are
//     reloaded together or not at all; if one is unusable, the previous set stays in effect.
//   - Certificate names are compared with the dialed host, the list of servers or the connection's
//     address. A DNS lookup only ever goes from a name to addresses.
//   - A certificate that is not valid for servers never admits a peer.
//   - Passwords and keys never appear in an error, a log line or a String result.
//
// It must not import the server or its transport, which pass it connections and the time.
package secure
