package human

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBytes(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0 B", 1023: "1023 B", 1024: "1 KiB", 1500: "1.5 KiB", 1<<20 - 1: "1 MiB", 200 << 20: "200 MiB",
		4 << 30 / 3: "1.33 GiB", math.MaxInt64: "8 EiB",
	} {
		require.Equal(t, want, Bytes(n))
	}
}

func TestNumber(t *testing.T) {
	for n, want := range map[float64]string{0: "0", 2.5: "2", 999.6: "1,000", 1234567: "1,234,567", -123: "-123"} {
		require.Equal(t, want, Number(n))
	}
}

func TestCount(t *testing.T) {
	require.Equal(t, "0 znodes", Count(0, "znode"))
	require.Equal(t, "1 znode", Count(1, "znode"))
	require.Equal(t, "1,200 znodes", Count("1,200", "znode"))
}
