package poison_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/tree/poison"
)

// expected returns what memory must hold after a call: it changes only under the tag.
func expected[T any](poisoned, intact T) T {
	if poison.Enabled {
		return poisoned
	}
	return intact
}

func TestFill(t *testing.T) {
	b := []byte("abcdefg")
	poison.Fill(nil)
	poison.Fill(b[1:6])
	require.Equal(t, expected("a\xdb\xdb\xdb\xdb\xdbg", "abcdefg"), string(b))

	b = []byte("abcde")
	poison.FillCap(b[1:2:4])
	require.Equal(t, expected("a\xdb\xdb\xdbe", "abcde"), string(b))
}

func TestMove(t *testing.T) {
	b := []byte("abcd")
	moved := poison.Move(b[:2:3])
	require.Equal(t, "ab", string(moved))
	require.Equal(t, 3, cap(moved))
	require.Equal(t, expected("\xdb\xdb\xdbd", "abcd"), string(b))
	require.Nil(t, poison.Move(nil))
}

func TestClear(t *testing.T) {
	s := []int{1, 2, 3}
	poison.Clear(s[:2])
	require.Equal(t, expected([]int{0, 0, 3}, []int{1, 2, 3}), s)
}
