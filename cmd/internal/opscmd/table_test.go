package opscmd

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFoldTable(t *testing.T) {
	const table = "K\tA\tB\tC\nk\tää\tb\tc\n"
	for width, want := range map[int]string{
		0:  "K  A   B  C\nk  ää  b  c\n",
		11: "K  A   B  C\nk  ää  b  c\n",
		10: "K  A   B\nk  ää  b\n\nK  C\nk  c\n",
		1:  "K  A\nk  ää\n\nK  B\nk  b\n\nK  C\nk  c\n",
	} {
		require.Equal(t, want, foldTable(table, 1, width), "width %d", width)
	}
	require.Equal(t, "K  A   B\nk  ää  b\n\nK  A   C\nk  ää  c\n", foldTable(table, 2, 10))
	require.Empty(t, foldTable("", 1, 80))
}
