package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/config"
)

// Doctor sees only that the hashes differ, so it must name every documented key that can cause that.
func TestEveryHashedKeyIsNamed(t *testing.T) {
	reference, err := os.ReadFile("../../../docs/CONFIGURATION.md")
	require.NoError(t, err)
	dir := t.TempDir()
	read := func(line string) (config.Config, error) {
		path := filepath.Join(dir, "zoo.cfg")
		text := fmt.Appendf(nil, "dataDir=%s\nclientPort=2181\n%s\n", filepath.ToSlash(dir), line)
		require.NoError(t, os.WriteFile(path, text, 0o600))
		cfg, _, invalid := config.Read(path, nil)
		return cfg, invalid
	}
	usual, err := read("")
	require.NoError(t, err)
	var hashed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([\\w.]+)` \\|").FindAllStringSubmatch(string(reference), -1) {
		for _, value := range []string{"true", "false", "yes", "off", "5000"} {
			cfg, invalid := read(row[1] + "=" + value)
			if invalid == nil && cfg.SharedHash() != usual.SharedHash() {
				require.Contains(t, hashedKeys, row[1])
				hashed = append(hashed, row[1])
			}
		}
	}
	require.Subset(t, hashed, []string{"quoll.keeperExtensions", "tickTime", "skipACL"})
}

func TestLargeRequestMayBeFromClickHouse(t *testing.T) {
	found := clients(&Server{Numbers: map[string]float64{"large_requests_last_hour": 1}})
	require.Len(t, found, 1)
	require.Contains(t, found[0].Remedy, "max_block_size")
}
