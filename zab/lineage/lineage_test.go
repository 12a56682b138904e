package lineage

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "quoll/internal/dev/proptest"
)

func TestIdentityRemembersItsToken(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		token, random := Token(rapid.SliceOf(rapid.Byte()).Draw(t, "source")), rapid.Uint64().Draw(t, "random")
		require.True(t, IsToken(token))
		for _, from := range []ID{0, token} {
			identity := New(from, []byte("list"), random)
			require.True(t, Siblings(identity, New(from, []byte("list"), random+2)))
			require.False(t, Siblings(identity, New(0, []byte("other"), random)) || Siblings(identity, token))
			require.NotZero(t, identity)
			require.False(t, IsToken(identity))
			require.Equal(t, from, Of(identity))
		}
	})
}

func TestTokenSeparatesItsParts(t *testing.T) {
	require.NotEqual(t, Token([]byte("ab"), []byte("c")), Token([]byte("a"), []byte("bc")))
}

func FuzzParseOrigin(f *testing.F) {
	want := Origin{Token: Token(), Position: 7, Digest: 1<<64 - 1, From: 3}
	got, ok := ParseOrigin(want.Text())
	require.True(f, ok)
	require.Equal(f, want, got)
	f.Add(want.Text())
	f.Add([]byte("\n#ensemble=1\n#alone=1"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if o, ok := ParseOrigin(text); ok {
			again, _ := ParseOrigin(o.Text())
			require.Equal(t, o, again)
		}
	})
}
