package quoll_test

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var checkProfile = flag.Bool("check-profile", false, "compare cmd/quoll/default.pgo with the source")

// The compiler matches a profile to the source by name, and silently stops optimizing a function
// that has been renamed or moved. A function is hot if it is on the stack in 1% of the samples.
func TestProfileNamesExistingFunctions(t *testing.T) {
	if !*checkProfile {
		t.Skip("only a release needs a current profile: run make pgo-check")
	}
	top := exec.Command("go", "tool", "pprof", "-top", "-symbolize=none", "-nodefraction=0.01", "cmd/quoll/default.pgo")
	out, err := top.CombinedOutput()
	require.NoError(t, err, "%s", out)
	hot := regexp.MustCompile(`(?m)%  (quoll[./].*?)(?: \((?:partial-)?inline\))?$`).FindAllStringSubmatch(string(out), -1)
	require.Greater(t, len(hot), 20, "%s", out)
	declared := map[string]map[string]bool{}
	var gone []string
	for _, match := range hot {
		dir, name := splitSymbol(match[1])
		if declared[dir] == nil {
			declared[dir] = functionsIn(t, dir)
		}
		// A closure or an iterator's body is named after the function that contains it.
		parts := strings.FieldsFunc(name, func(r rune) bool { return r == '.' || r == '-' })
		if !declared[dir][parts[0]] && !declared[dir][strings.Join(parts[:min(2, len(parts))], ".")] {
			gone = append(gone, match[1])
		}
	}
	if len(gone) > 0 {
		t.Errorf("cmd/quoll/default.pgo names hot functions that no longer exist; run make pgo:\n%s", strings.Join(gone, "\n"))
	}
}

// undecorated strips the pointer, parentheses and type arguments from a function's name.
func undecorated(name string) string {
	return regexp.MustCompile(`\[.*\]|[(*)]`).ReplaceAllString(name, "")
}

// splitSymbol returns the directory of a symbol of this module, and its name as in "Tree.child".
func splitSymbol(symbol string) (dir, name string) {
	pkg, name, _ := strings.Cut(undecorated(symbol), ".")
	return "." + strings.TrimSuffix(strings.TrimPrefix(pkg, "quoll"), "_test"), name
}

// functionsIn returns the functions and methods in a directory, named as by splitSymbol. It includes
// those of tests, because a part of the profile comes from a benchmark.
func functionsIn(t *testing.T, dir string) map[string]bool {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	require.NoError(t, err)
	names := map[string]bool{"init": len(files) > 0} // contains the closures of package variables
	for _, path := range files {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, decl := range file.Decls {
			switch f, ok := decl.(*ast.FuncDecl); {
			case !ok:
			case f.Recv == nil:
				names[f.Name.Name] = true
			default:
				names[undecorated(types.ExprString(f.Recv.List[0].Type))+"."+f.Name.Name] = true
			}
		}
	}
	return names
}
