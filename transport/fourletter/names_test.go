package fourletter

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func FuzzEscapeName(f *testing.F) {
	for _, name := range []string{"/", "cnt_/other_x", "[::1]:4711", ".a", "-", "a b\n\xff", "__x2F", "___x2F", "_/", "/_x2F", "__x2/"} {
		f.Add(name)
	}
	require.Equal(f, "my_x64-app.2__x_count", EscapeName("my_x64-app.2__x_count"))
	f.Fuzz(func(t *testing.T, label string) {
		name := label + "_count"
		require.Regexp(t, `^\w[\w.-]*$`, EscapeName(name))
		require.Equal(t, Numbers{name: 1}, ReadMntr("zk_"+EscapeName(name)+"\t1\n"))
	})
}
