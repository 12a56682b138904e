package quoll_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The advice for each kind of packed statement.
const (
	effectInHeader = "an if or switch header may only declare or assign variables with := or =; move this statement to a line of its own"
	manyValues     = "three or more values in one statement; assign or declare each on a line of its own"
	andWithinOr    = "&& within ||; write a || (b && c), or name the condition"
)

// Outside tests, a statement does one thing, and a condition does not rely on operator precedence.
func TestNoPackedStatements(t *testing.T) {
	files := token.NewFileSet()
	require.NoError(t, fs.WalkDir(os.DirFS("."), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := name != "." && strings.HasPrefix(d.Name(), ".")
		if d.IsDir() && (hidden || d.Name() == "build" || d.Name() == "node_modules") {
			return fs.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		findPacked(file, func(at ast.Node, advice string) { t.Errorf("%s: %s", files.Position(at.Pos()), advice) })
		return nil
	}))
}

// findPacked calls report for each packed statement or condition in file.
func findPacked(file *ast.File, report func(at ast.Node, advice string)) {
	checkHeader := func(init ast.Stmt) {
		if a, ok := init.(*ast.AssignStmt); init != nil && (!ok || (a.Tok != token.DEFINE && a.Tok != token.ASSIGN)) {
			report(init, effectInHeader)
		}
	}
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.IfStmt:
			checkHeader(n.Init)
		case *ast.SwitchStmt:
			checkHeader(n.Init)
		case *ast.TypeSwitchStmt:
			checkHeader(n.Init)
		case *ast.AssignStmt:
			if len(n.Rhs) >= 3 {
				report(n, manyValues)
			}
		case *ast.ValueSpec:
			if len(n.Values) >= 3 {
				report(n, manyValues)
			}
		case *ast.BinaryExpr:
			for _, operand := range []ast.Expr{n.X, n.Y} {
				if inner, ok := operand.(*ast.BinaryExpr); ok && n.Op == token.LOR && inner.Op == token.LAND {
					report(inner, andWithinOr)
				}
			}
		}
	}
}

func TestFindPacked(t *testing.T) {
	for code, want := range map[string][]string{
		"if err = f(); err != nil {}":       nil,
		"if n, err = f(); err != nil {}":    nil,
		"if n += 2; n > 0 {}":               {effectInHeader},
		"if a {} else if n++; n > 0 {}":     {effectInHeader},
		"if c <- 1; a {}":                   {effectInHeader},
		"switch f(); {}":                    {effectInHeader},
		"switch x = f(); x.(type) {}":       nil,
		"switch n++; x.(type) {}":           {effectInHeader},
		"if err := f(); err != nil {}":      nil,
		"switch x := f(); y := x.(type) {}": nil,
		"for i = 0; i < n; i++ {}":          nil,

		"a, b, c = x, y, z":            {manyValues},
		"if a, b, c := x, y, z; a {}":  {manyValues},
		"const a, b, c = 1, 2, 3":      {manyValues},
		"a, b = b, a":                  nil,
		"a, b, c := f()":               nil,
		"var a, b, c int":              nil,
		"var a, b = f(x, y, z), g(x)":  nil,
		"_ = a || b && c":              {andWithinOr},
		"f(a && b || c && d)":          {andWithinOr, andWithinOr},
		"_ = a || (b && c) || d":       nil,
		"_ = (a || b) && c && !d == e": nil,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p\nfunc _() {\n"+code+"\n}", 0)
		require.NoError(t, err, code)
		var got []string
		findPacked(file, func(_ ast.Node, advice string) { got = append(got, advice) })
		require.Equal(t, want, got, code)
	}
}
