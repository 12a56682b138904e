package check

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// sourcePackage is a package as go list describes it, and after type-checking.
type sourcePackage struct {
	ImportPath, Dir string
	DepOnly         bool
	GoFiles         []string
	ImportMap       map[string]string
	Module          *struct{ Main bool }

	syntax []*ast.File
	info   *types.Info
}

// typedPackages holds the packages that have been type-checked, by import path.
type typedPackages map[string]*types.Package

// ours reports whether the package is part of the module that is checked.
func (p *sourcePackage) ours() bool { return p.Module != nil && p.Module.Main }

// loadPackages type-checks the packages in dirs, without their tests. It compiles nothing, so its
// speed does not depend on the build cache.
func loadPackages(positions *token.FileSet, root string, dirs []string) ([]*sourcePackage, error) {
	listed, err := listPackages(root, dirs)
	if err != nil {
		return nil, err
	}
	checked := typedPackages{"unsafe": types.Unsafe}
	for _, p := range listed { // dependencies come first
		if checked[p.ImportPath] != nil {
			continue
		}
		checked[p.ImportPath], err = p.typeCheck(positions, checked)
		if err != nil {
			return nil, fmt.Errorf("cannot find the locks in %s, because it does not compile: %w", p.ImportPath, err)
		}
	}
	return slices.DeleteFunc(listed, func(p *sourcePackage) bool { return p.DepOnly }), nil
}

func listPackages(root string, dirs []string) ([]*sourcePackage, error) {
	var stderr bytes.Buffer
	args := []string{"list", "-pgo=off", "-deps", "-json=ImportPath,Dir,DepOnly,GoFiles,ImportMap,Module"}
	list := exec.Command("go", append(args, dirs...)...)
	list.Dir, list.Stderr = root, &stderr
	list.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot find the source of the locks: go list: %w\n%s%s", err, &stderr, sameSource)
	}
	var packages []*sourcePackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		p := new(sourcePackage)
		err = decoder.Decode(p)
		if err != nil {
			return nil, fmt.Errorf("cannot read the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

func (p *sourcePackage) typeCheck(positions *token.FileSet, checked typedPackages) (*types.Package, error) {
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		p.syntax = append(p.syntax, file)
	}
	if !p.DepOnly {
		p.info = &types.Info{
			Selections: map[*ast.SelectorExpr]*types.Selection{},
			Uses:       map[*ast.Ident]types.Object{},
		}
	}
	config := types.Config{Importer: importer{checked, p.ImportMap}, IgnoreFuncBodies: p.DepOnly}
	return config.Check(p.ImportPath, positions, p.syntax, p.info)
}

// importer resolves the imports of one package.
type importer struct {
	checked  typedPackages
	vendored map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	if actual, ok := i.vendored[path]; ok {
		path = actual
	}
	if p := i.checked[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("go list did not report %s", path)
}
