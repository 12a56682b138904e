package tree

// DefaultMaxTxnBytes is the default for Options.MaxTxnBytes. It is well above the largest request
// that the client port accepts, and well below the frame limit between servers.
const DefaultMaxTxnBytes = 4 << 20

// Options controls how requests become transactions and how ACLs are evaluated. All servers in an
// ensemble should use the same options, but because transactions carry results, their trees stay
// equal even if they do not.
type Options struct {
	// ExtendedTypes enables TTL znodes (extendedTypesEnabled). Without it, createTTL fails with
	// Unimplemented.
	ExtendedTypes bool

	// EnforceQuota rejects writes that would exceed a quota's hard limit (enforceQuota).
	EnforceQuota bool

	// SkipACL disables all ACL checks (skipACL).
	SkipACL bool

	// SuperDigest is the "super:hash" identity that passes every ACL check. If it is empty, there
	// is no such identity.
	SuperDigest string

	// DigestAlg is the hash algorithm of the digest scheme (see ValidDigestAlg). Empty means SHA1.
	DigestAlg string

	// DigestDisabled disables the digest scheme.
	DigestDisabled bool

	// SASL allows ACLs to name users who authenticate with SASL. If AnySASLUser is not empty, an
	// entry for that user matches every SASL-authenticated client.
	SASL        bool
	AnySASLUser string

	// X509 allows ACLs to name users by their certificate's subject.
	X509 bool

	// MaxTxnBytes bounds every transaction that an accepted request can cause: its own, and the
	// eventual closeSession, which must list all the session's ephemerals (R30, ZOOKEEPER-4306).
	// Zero means DefaultMaxTxnBytes.
	MaxTxnBytes int

	// HashSeed seeds the name index, so that a client that does not know it cannot cause
	// collisions. No output depends on it, and it may differ between servers. Zero is a valid seed.
	HashSeed uint64

	// ScaleDown halves the thresholds for compaction this many times, and those from which a replica
	// shares or streams its output. If it is not 0, a tree of any size is prefetched. Tests set it so
	// that small trees take the paths of large ones. No result depends on it.
	ScaleDown uint8

	// Go runs f on another goroutine. Restore uses it to build a large tree on two CPUs, with the
	// same result. If it is nil, Restore runs on the calling goroutine alone.
	Go func(f func())
}

func (o *Options) maxTxnBytes() int {
	if o.MaxTxnBytes > 0 {
		return o.MaxTxnBytes
	}
	return DefaultMaxTxnBytes
}
