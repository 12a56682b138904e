package secure

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCorruptJKSIsRejectedWithLittleMemory(t *testing.T) {
	good := testFile(t, "keytool.jks")
	_, err := parseJKS(append(bytes.Clone(good), '\n'), storePassword)
	require.NoError(t, err, "Java ignores trailing bytes")

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range good {
		corrupt := bytes.Clone(good)
		corrupt[i] ^= 0x80
		_, err = parseJKS(corrupt, storePassword)
		require.ErrorContains(t, err, "corrupt", i)
	}
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(1<<30))
}
