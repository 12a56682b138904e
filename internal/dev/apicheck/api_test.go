package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"testing"

	"github.com/stretchr/testify/require"
)

// hidden is an importer of one internal package.
type hidden struct{ *types.Package }

func (h hidden) Import(string) (*types.Package, error) { return h.Package, nil }

func compile(t *testing.T, path, source string, imports types.Importer) *types.Package {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, "a.go", source, 0)
	require.NoError(t, err)
	p, err := (&types.Config{Importer: imports}).Check(path, fset, []*ast.File{f}, nil)
	require.NoError(t, err)
	return p
}

func TestOnlyIncompatibleChangesAreReported(t *testing.T) {
	internal := hidden{compile(t, "m/internal/x", "package x; type U struct{ A int }; func (U) M(U) {}", nil)}
	apiOf := func(source string) api {
		return describe([]*types.Package{compile(t, "m/p", "package p;"+source, internal)})
	}
	const alias = `import "m/internal/x"; type T = x.U`
	for _, c := range []struct {
		before, after string
		breaks        bool
	}{
		{"func F(a int, g func(b int)) {}", "func F(c int, h func(d int)) {}; func G() {}", false},
		{"type T struct{ A, b int }", "type T struct{ C, A int }", false},
		{"type T int; func (*T) M() {}", "type T int; func (T) M() {}", false},
		{"type T struct{ A int }; func (T) M(T) {}; var V []*T", alias + "; var V []*T", false},
		{"type T struct{ A, B int }", alias, true},
		{"type T struct{ A int }; func (T) N() {}", alias, true},
		{"func F() {}", "func f() {}", true},
		{"func F(...int) {}", "func F([]int) {}", true},
		{"type T uint8", "type T int64", true},
		{"type T struct{ a int }", "type T struct{ a []int }", true},
		{"type T int; func (T) M() {}", "type T int; func (*T) M() {}", true},
		{"type I interface{ M() }", "type I interface{ M(); N() }", true},
		{"const C = 1", "const C = 2", true},
	} {
		lost := apiOf(c.after).missing(apiOf(c.before).String())
		require.Equal(t, c.breaks, len(lost) > 0, "%s -> %s: %v", c.before, c.after, lost)
	}
}
