package overlay

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// These tests use sources of their own, so that they pass with any version of Go.

func applyTo(t *testing.T, source string) (files map[string][]byte, dir string, err error) {
	tree := t.TempDir()
	dir = filepath.Join(tree, "sync")
	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "mutex.go"), []byte(source), 0o644))
	p := patch{"sync", []edit{rename("mutex.go", "m *Mutex", "Lock"), rename("mutex.go", "m *Mutex", "Unlock")}}
	files = map[string][]byte{}
	return files, dir, p.apply(files, tree, "go1.99")
}

const lockMethod, unlockMethod = "func (m *Mutex) Lock() {}\n", "func (m *Mutex) Unlock() {}\n"

func TestPatchEditsAndAddsFiles(t *testing.T) {
	files, dir, err := applyTo(t, lockMethod+unlockMethod)
	require.NoError(t, err)
	require.Equal(t, "func (m *Mutex) unhookedLock() {}\nfunc (m *Mutex) unhookedUnlock() {}\n",
		string(files[filepath.Join(dir, "mutex.go")]))
	require.Contains(t, string(files[filepath.Join(dir, "lockorder_hooks.go")]), "func (m *Mutex) Lock() {")
}

func TestChangedSourceIsExplained(t *testing.T) {
	for source, count := range map[string]string{lockMethod: "0", lockMethod + unlockMethod + unlockMethod: "2"} {
		_, _, err := applyTo(t, source)
		require.EqualError(t, err, `the lock-order overlay does not fit sync/mutex.go of go1.99: it contains `+
			`"func (m *Mutex) Unlock(" `+count+` times instead of once; adapt patches.go and _hooks/sync in `+
			`internal/dev/lockorder/overlay to that file`)
	}
}

func TestUnsupportedToolchains(t *testing.T) {
	cache := filepath.Join("go", "mod")
	supported := toolchain{GOOS: "linux", GOARCH: "arm64", GOROOT: cache + "ern", GOMODCACHE: cache}
	require.NoError(t, supported.checkSupported())
	for advice, tools := range map[string]toolchain{
		"use Linux":          {GOOS: "darwin", GOARCH: "arm64"},
		"use amd64 or arm64": {GOOS: "linux", GOARCH: "386"},
		"install that version elsewhere": {
			GOOS: "linux", GOARCH: "amd64", GOROOT: filepath.Join(cache, "toolchain"), GOMODCACHE: cache,
		},
	} {
		require.ErrorContains(t, tools.checkSupported(), advice)
	}
}
