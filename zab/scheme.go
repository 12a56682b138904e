package zab

// The schemes used in an AuthID and in ACL entries. The list is complete.
const (
	SchemeWorld    = "world"    // in ACLs, only with the ID "anyone": matches every client
	SchemeAuth     = "auth"     // in a request's ACL: the client's own identities; never stored
	SchemeDigest   = "digest"   // user:base64(hash("user:password"))
	SchemeIP       = "ip"       // address or address/bits
	SchemeSASL     = "sasl"     // the name of an authenticated user
	SchemeX509     = "x509"     // the subject of a certificate
	SchemeHost     = "host"     // suffix of the client's host name; removed in ZooKeeper 3.2
	SchemeEnsemble = "ensemble" // the ensemble that a client expects; grants no identity
	SchemeSuper    = "super"    // an identity only, never in ACLs; passes every check
)
