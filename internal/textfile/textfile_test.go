package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
)

func TestDecode(t *testing.T) {
	for _, text := range []string{"", "7", "# dätä 😀\r\na=1\r\n", strings.Repeat("😀x", 5000)} {
		for _, file := range texttest.Saved(text) {
			got, err := Decode([]byte(file))
			require.NoError(t, err)
			require.Equal(t, text, got)
			stream := NewReader(iotest.OneByteReader(strings.NewReader(file)))
			require.NoError(t, iotest.TestReader(stream, []byte(text)))
		}
	}
}

// A parser can report invalid UTF-8, because it is not replaced.
func TestDecodeKeepsOtherBytes(t *testing.T) {
	for _, file := range []string{"geh\xe4im", "\ufeffgeh\xe4im"} {
		got, err := Decode([]byte(file))
		require.NoError(t, err)
		require.Equal(t, "geh\xe4im", got)
	}
}

func TestDecodeRejectsZeroBytes(t *testing.T) {
	for name, files := range map[string][]string{
		"zeros":              {"\x00\x00\x00\x00"},
		"a torn end":         {"a=1\nb=\x00\x00"},
		"UTF-32":             {"\xff\xfe\x00\x00a\x00\x00\x00"},
		"no byte order mark": texttest.Unmarked("7"),
		"UTF-16 after UTF-8": {"a=1\n" + texttest.UTF16("b=2\n")[0]},
	} {
		for _, file := range files {
			_, err := Decode([]byte(file))
			require.ErrorIs(t, err, ErrBinary, name)
		}
	}
}

func TestDecodeValue(t *testing.T) {
	for _, text := range []string{"", "あいことば", "あいことば\r\n\r\n", "one\ntwo\n"} {
		for _, file := range texttest.Saved(text) {
			got, err := DecodeValue([]byte(file))
			require.NoError(t, err)
			require.Equal(t, text, got)
		}
	}
	for _, file := range texttest.Appended("old\r\n", "secret") {
		_, err := DecodeValue([]byte(file))
		require.EqualError(t, err, "line 2: "+ErrStrayLine.Error())
	}
}

func TestLines(t *testing.T) {
	require.Equal(t, []string{"a", "b", "c", "", "d", ""}, Lines("a\nb\rc\r\r\nd\r\n"))
	require.Equal(t, []string{""}, Lines(""))
}

// Without a final newline in the UTF-16 part, appended text joins a comment or a value, where no
// rule of syntax can find it.
func TestDecodeRejectsALostLineEnd(t *testing.T) {
	for _, before := range []string{"a=1\r\n# end", "dataDir=/d", "a=1\r\n", ""} {
		for _, file := range texttest.UTF16(before) {
			for _, more := range []string{"b=2\n", "b=23\n", "\nb=2\r\n", "\n"} {
				_, err := Decode([]byte(file + more))
				require.ErrorIs(t, err, ErrLineEnd, "%q", file+more)
				_, err = io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(file + more))))
				require.ErrorIs(t, err, ErrLineEnd, "%q", file+more)
			}
		}
	}
	for _, text := range []string{"# 設定", "a=ü", "# 以上\n", "# ગુજરાતી\r\n"} {
		for _, file := range texttest.Saved(text) {
			got, err := Decode([]byte(file))
			require.NoError(t, err)
			require.Equal(t, text, got)
		}
	}
}
