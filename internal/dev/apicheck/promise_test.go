package main

import (
	"go/types"
	"testing"

	"github.com/stretchr/testify/require"
)

func twoPackages(t *testing.T) api {
	t.Helper()
	return describe([]*types.Package{
		compile(t, "m/p", "package p; func F() {}; func FF() {}; type T struct{ A, b []int }; func (T) M() {}", nil),
		compile(t, "m/p/q", "package q; func F() {}", nil),
	})
}

func TestPromiseSelectsFeatures(t *testing.T) {
	const (
		f      = "m/p F: func()\n"
		ff     = "m/p FF: func()\n"
		kind   = "m/p T: struct\n"
		field  = "m/p T: field A []int\n"
		method = "m/p T: method M()\nm/p T: value has M\n"
	)
	all := twoPackages(t)
	for text, want := range map[string]string{
		"m/p":                      f + ff + kind + field + method,
		"m/p F":                    f,
		"m/p T":                    kind,
		"m/p T.*":                  kind + field + method,
		"m/p T.A":                  field,
		"m/p T.M F":                f + method,
		"m/p T.A\nm/p T.*":         kind + field + method,
		"# m/p\n\nm/p/q # not m/p": "m/p/q F: func()\n",
	} {
		promised, err := parsePromise(text).filter(all)
		require.NoError(t, err, text)
		require.Equal(t, want, promised.String(), text)
	}
}

func TestEntryThatMatchesNothingIsAnError(t *testing.T) {
	all := twoPackages(t)
	for _, text := range []string{"m/gone", "m/p G", "m/p G.*", "m/p T.b", "m/p T.N", "m/p F.M", "m/p/q T", "m/p .M"} {
		_, err := parsePromise("m/p\n" + text).filter(all)
		require.EqualError(t, err, "promise.txt: "+text+" matches no exported name")
	}
}

func TestWithdrawnPromiseIsReported(t *testing.T) {
	all := twoPackages(t)
	before, err := parsePromise("m/p F FF").filter(all)
	require.NoError(t, err)
	after, err := parsePromise("m/p F").filter(all)
	require.NoError(t, err)
	require.Equal(t, []string{"m/p FF: func()\n"}, after.missing(before.String()))
}
