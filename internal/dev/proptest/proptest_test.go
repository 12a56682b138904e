package proptest

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestPropertiesRepeat(t *testing.T) {
	var runs [2][]uint64
	for i := range runs {
		rapid.Check(t, func(t *rapid.T) { runs[i] = append(runs[i], rapid.Uint64().Draw(t, "n")) })
	}
	require.Equal(t, runs[0], runs[1])
}

// unseeded matches the uses of math/rand that take no source, and testing/quick, which seeds itself
// from the clock.
var unseeded = regexp.MustCompile(`[^.\w]rand\.(N|Perm|Shuffle|(Int|Uint|Float)\d*[Nn]?)\([^,)]*\)|\Wquick\.Check`)

// No test of the module depends on a random seed.
func TestEveryTestIsSeeded(t *testing.T) {
	module := os.DirFS("../../..")
	usesRapid, seeded := map[string]bool{}, map[string]bool{"internal/dev/proptest": true}
	require.NoError(t, fs.WalkDir(module, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == ".git" && d.IsDir(), name == "build", name == "internal/dev/web/node_modules":
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}
		b, err := fs.ReadFile(module, name)
		source, dir := string(b), path.Dir(name)
		usesRapid[dir] = usesRapid[dir] || strings.Contains(source, `"pgregory.net/rapid"`)
		seeded[dir] = seeded[dir] || strings.Contains(source, `_ "quoll/internal/dev/proptest"`)
		for _, call := range unseeded.FindAllString(source, -1) {
			t.Errorf("%s: %s is not seeded: use rapid, or rand.New with a fixed source", name, call[1:])
		}
		return err
	}))
	require.True(t, usesRapid["zab"], "the walk missed the module")
	for dir, uses := range usesRapid {
		if uses && !seeded[dir] {
			t.Errorf(`%s uses rapid without a fixed seed: add _ "quoll/internal/dev/proptest" to the imports of a test`, dir)
		}
	}
}
