// Package overlay instruments the locks of a program through go build -overlay, without changing
// its source: sync.Mutex, sync.RWMutex, sync.Once, the locks inside every socket and file, and the
// right to run a turn of the server's event loop.
//
// The overlay contains no path and no seed, so all of its users share the build cache. Environment
// variables choose at run time what an instrumented program does.
package overlay

import (
	"bytes"
	"embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	// EdgesVariable names the file to which a program appends the locks that it holds whenever it
	// takes another. Processes may share one file. If it is unset, nothing is recorded.
	EdgesVariable = "LOCKORDER_EDGES"

	// DelayVariable holds the seed of random delays before and after a lock is taken. If it is
	// unset, nothing is delayed.
	DelayVariable = "LOCKORDER_DELAY"
)

// hooks holds the files that the overlay adds. They compile only inside their target packages, so
// the underscore hides them from the go command.
//
//go:embed _hooks/*/*.go
var hooks embed.FS

// Write writes the overlay for the module at root into dir, and returns the file to pass to
// go build -overlay. The overlay fits the Go toolchain that the go command selects in root.
func Write(root, dir string) (file string, err error) {
	root, err = filepath.Abs(root)
	if err != nil {
		return "", err
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	tools, err := findToolchain(root)
	if err != nil {
		return "", err
	}
	err = tools.checkSupported()
	if err != nil {
		return "", err
	}
	files := map[string][]byte{}
	for _, p := range standardPatches {
		err = p.apply(files, filepath.Join(tools.GOROOT, "src"), tools.GOVERSION)
		if err != nil {
			return "", err
		}
	}
	err = serverPatch.apply(files, root, "this module")
	if err != nil {
		return "", err
	}
	return save(files, dir)
}

// toolchain is the part of go env that matters to the overlay.
type toolchain struct{ GOROOT, GOVERSION, GOMODCACHE, GOOS, GOARCH string }

func findToolchain(root string) (toolchain, error) {
	var tools toolchain
	var stderr bytes.Buffer
	env := exec.Command("go", "env", "-json", "GOROOT", "GOVERSION", "GOMODCACHE", "GOOS", "GOARCH")
	env.Dir, env.Stderr = root, &stderr
	out, err := env.Output()
	if err != nil {
		return tools, fmt.Errorf("cannot find the standard library: go env in %s: %w\n%s", root, err, &stderr)
	}
	err = json.Unmarshal(out, &tools)
	return tools, err
}

func (t toolchain) checkSupported() error {
	if t.GOOS != "linux" {
		return fmt.Errorf("the lock-order overlay makes Linux system calls, and cannot run on %s; use Linux", t.GOOS)
	}
	if t.GOARCH != "amd64" && t.GOARCH != "arm64" {
		return fmt.Errorf("the lock-order overlay needs frame pointers, which %s lacks; use amd64 or arm64", t.GOARCH)
	}
	if strings.HasPrefix(t.GOROOT, t.GOMODCACHE+string(filepath.Separator)) {
		return fmt.Errorf("cannot apply the lock-order overlay to %s: it is in the module cache (%s), whose files "+
			"the go command does not replace; install that version elsewhere, and put it first in PATH",
			t.GOVERSION, t.GOROOT)
	}
	return nil
}

// save writes the contents of files, and the JSON file that maps their paths to those copies.
func save(files map[string][]byte, dir string) (file string, err error) {
	err = os.MkdirAll(dir, 0o755)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for path, text := range files {
		// Without the suffix, a dir inside the module would become a package.
		replace[path] = filepath.Join(dir, filepath.Base(filepath.Dir(path))+"-"+filepath.Base(path)+".txt")
		err = os.WriteFile(replace[path], text, 0o644)
		if err != nil {
			return "", err
		}
	}
	index, err := json.MarshalIndent(struct{ Replace map[string]string }{replace}, "", "\t")
	if err != nil {
		return "", err
	}
	file = filepath.Join(dir, "overlay.json")
	return file, os.WriteFile(file, index, 0o644)
}
