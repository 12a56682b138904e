// Apicheck verifies that the module keeps what the last release promised.
//
// promise.txt declares the Go names that must stay compatible, and api.txt records their features
// in the last release, one per line. paths.txt lists the files that the manual has its readers edit
// or run. Run from the module root:
//
//	go run ./internal/dev/apicheck        # report what is gone or changed
//	go run ./internal/dev/apicheck -list  # print the promised API, for api.txt at a release
//
// make api also runs the programs in the directory documented, which use these names from another
// module.
//
// A type may move to another package, also an internal one, if an alias remains in the old one. The
// apidiff tool reports such a move as incompatible, which is why it is not used here. Signatures
// name a type by its package's name, so the path of a package that is not promised may change.
package main

import (
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

var (
	//go:embed promise.txt
	promisedNames string
	//go:embed paths.txt
	promisedPaths string
	//go:embed api.txt
	released string
)

func main() {
	list := flag.Bool("list", false, "print the promised part of the current API")
	flag.Parse()
	if err := run(*list, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

func run(list bool, out io.Writer) error {
	p := parsePromise(promisedNames)
	packages, err := load(p.packages())
	if err != nil {
		return fmt.Errorf("cannot compile the packages in promise.txt: %w", err)
	}
	current, unmatched := p.filter(describe(packages))
	if !list {
		return errors.Join(unmatched, checkReleased(current), checkPaths(os.DirFS("."), promisedPaths))
	}
	if unmatched != nil {
		return unmatched
	}
	_, err = io.WriteString(out, current.String())
	return err
}

func checkReleased(current api) error {
	lost := current.missing(released)
	if len(lost) == 0 {
		return nil
	}
	return fmt.Errorf("these features in api.txt are gone, changed or no longer in promise.txt; restore them:\n%s",
		strings.TrimSpace(strings.Join(lost, "")))
}

// load compiles some packages, and returns them sorted by path. It includes their importable
// dependencies in this module, which may hold the aliases of moved types.
func load(paths []string) (packages []*types.Package, err error) {
	const format = "{{.ImportPath}}\t{{.Export}}\t{{with .Module}}{{.Main}}{{end}}"
	list := exec.Command("go", append([]string{"list", "-export", "-deps", "-f", format}, paths...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	exports := map[string]string{}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	for line := range strings.Lines(string(out)) {
		f := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		exports[f[0]] = f[1]
		if f[2] != "true" || strings.Contains(f[0], "/internal/") {
			continue
		}
		var p *types.Package
		p, err = compiled.Import(f[0])
		if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	slices.SortFunc(packages, func(a, b *types.Package) int { return strings.Compare(a.Path(), b.Path()) })
	return packages, nil
}
