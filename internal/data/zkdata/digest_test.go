package zkdata

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The digest may come from a JVM without a UTF-8 locale, but it must still match.
func TestDigestInOtherCharsets(t *testing.T) {
	with := func(path string) *Tree {
		tree := New()
		tree.account(+1, []byte("/gone-é"), rootID)
		tree.account(+1, []byte(path), rootID)
		tree.account(-1, []byte("/gone-é"), rootID)
		return tree
	}
	for encoded, same := range map[string]bool{"/café€": true, "/caf??": true, "/caf\xe9?": true, "/cav??": false} {
		require.Equal(t, same, with("/café€").hasDigest(with(encoded).Digest()), encoded)
	}
}
