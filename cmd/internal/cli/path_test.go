package cli

import (
	"strings"
	"testing"
)

// Whatever is typed, what comes of it is a path from the root that stays the same when it is typed again.
func FuzzCleanPath(f *testing.F) {
	for _, path := range []string{"", "/", "a", "/a/", "a/b", "/a//b", "..", "/./a", "//", "/a/ b", "\x00"} {
		f.Add(path, false)
		f.Add(path, true)
	}
	f.Fuzz(func(t *testing.T, typed string, sequential bool) {
		path, err := CleanPath(typed, sequential)
		if err != nil {
			return
		}
		if path[0] != '/' || strings.Contains(path, "//") || !sequential && path != "/" && strings.HasSuffix(path, "/") {
			t.Errorf("%q became %q", typed, path)
		}
		if again, err := CleanPath(path, sequential); again != path || err != nil {
			t.Errorf("%q became %q, and that %q, %v", typed, path, again, err)
		}
	})
}
