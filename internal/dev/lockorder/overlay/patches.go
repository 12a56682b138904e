package overlay

import (
	"bytes"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// patch instruments one package. Its edits rename the methods that lock, and its hooks define
// methods with the original names, which call the renamed ones and inform the runtime.
type patch struct {
	dir   string // of the package, relative to its source tree
	edits []edit
}

// edit replaces an anchor, which must occur once. No edit adds a line, so the positions in stack
// traces match the original files.
type edit struct{ file, anchor, replacement string }

// rename turns the method Lock into unhookedLock, and likewise any other.
func rename(file, receiver, method string) edit {
	renamed := "unhooked" + strings.ToUpper(method[:1]) + method[1:]
	return edit{file, "func (" + receiver + ") " + method + "(", "func (" + receiver + ") " + renamed + "("}
}

var standardPatches = []patch{
	{"runtime", []edit{
		{"runtime2.go", "\tvalgrindStackID uintptr", "\tvalgrindStackID uintptr; lockOrder *lockOrderState"},
	}},
	{"sync", []edit{
		rename("mutex.go", "m *Mutex", "Lock"),
		rename("mutex.go", "m *Mutex", "TryLock"),
		rename("mutex.go", "m *Mutex", "Unlock"),
		rename("rwmutex.go", "rw *RWMutex", "Lock"),
		rename("rwmutex.go", "rw *RWMutex", "TryLock"),
		rename("rwmutex.go", "rw *RWMutex", "Unlock"),
		rename("rwmutex.go", "rw *RWMutex", "RLock"),
		rename("rwmutex.go", "rw *RWMutex", "TryRLock"),
		rename("rwmutex.go", "rw *RWMutex", "RUnlock"),
		rename("once.go", "o *Once", "Do"),
		rename("cond.go", "c *Cond", "Wait"),
		// The mutex inside an RWMutex or a Once must not count as a second lock.
		{"rwmutex.go", "\tw           Mutex", "\tw unhookedMutex"},
		{"once.go", "\tm    Mutex", "\tm unhookedMutex"},
	}},
	{"internal/poll", []edit{
		rename("fd_mutex.go", "fd *FD", "incref"),
		rename("fd_mutex.go", "fd *FD", "decref"),
		rename("fd_mutex.go", "fd *FD", "readLock"),
		rename("fd_mutex.go", "fd *FD", "readUnlock"),
		rename("fd_mutex.go", "fd *FD", "writeLock"),
		rename("fd_mutex.go", "fd *FD", "writeUnlock"),
		rename("fd_unix.go", "fd *FD", "Close"),
		// Close takes its own reference without incref, so the hooks must not see it dropped.
		{"fd_unix.go", "err := fd.decref()", "err := fd.unhookedDecref()"},
	}},
}

var serverPatch = patch{"internal/server", []edit{
	rename("turns.go", "t *turnScheduler", "acquire"),
	rename("turns.go", "t *turnScheduler", "tryAcquire"),
	rename("turns.go", "t *turnScheduler", "release"),
}}

// apply adds the edited files and the hooks to files, by their paths in tree. Errors refer to the
// tree as treeName.
func (p patch) apply(files map[string][]byte, tree, treeName string) error {
	hooksDir := path.Join("_hooks", path.Base(p.dir))
	for _, e := range p.edits {
		file := filepath.Join(tree, p.dir, e.file)
		text, err := e.apply(files[file], file)
		if err != nil {
			return fmt.Errorf("the lock-order overlay does not fit %s/%s of %s: %w; adapt patches.go and %s in "+
				"internal/dev/lockorder/overlay to that file", p.dir, e.file, treeName, err, hooksDir)
		}
		files[file] = text
	}
	entries, err := hooks.ReadDir(hooksDir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		file := filepath.Join(tree, p.dir, "lockorder_"+entry.Name())
		files[file], err = hooks.ReadFile(path.Join(hooksDir, entry.Name()))
		if err != nil {
			return err
		}
	}
	return nil
}

// apply returns the edited text. If text is nil, it starts from the contents of file.
func (e edit) apply(text []byte, file string) (edited []byte, err error) {
	if text == nil {
		text, err = os.ReadFile(file)
		if err != nil {
			return nil, err
		}
	}
	if n := bytes.Count(text, []byte(e.anchor)); n != 1 {
		return nil, fmt.Errorf("it contains %q %d times instead of once", e.anchor, n)
	}
	return bytes.Replace(text, []byte(e.anchor), []byte(e.replacement), 1), nil
}
