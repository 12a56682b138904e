package packaging_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPrepareDirectory(t *testing.T) {
	if exec.CommandContext(t.Context(), "unshare", "-m", "true").Run() != nil {
		t.Skip("it needs root, to mount volumes and change owners")
	}
	for name, c := range map[string]struct{ before, want string }{
		"missing":            {"true", "nobody:750"},
		"filled by root":     {"mkdir data; echo 1 >data/myid", "nobody:755 nobody:644"},
		"new volume":         {"mkdir data; mount -t tmpfs -o mode=755 volume data", "nobody:755"},
		"bare mount point":   {"mkdir data", "root:755"},
		"already the user's": {"install -d -o nobody data; touch data/backup", "nobody:755 root:644"},
		"link to a volume":   {"mkdir volume; touch volume/myid; ln -s volume data", "nobody:755 nobody:644"},
		"link inside":        {"mkdir data; touch other; ln -s ../other data/link", "nobody:755 root:644"},
	} {
		script := `umask 022; cd "$1"; ` + c.before + `; USER=nobody "$2/scripts/prepare-directory" data; ` +
			`find -L data/ -printf '%u:%m '`
		here, err := os.Getwd()
		require.NoError(t, err)
		out, err := exec.CommandContext(t.Context(), "unshare", "-m", "sh", "-ec", script, "sh", t.TempDir(), here).Output()
		require.NoError(t, err, name)
		require.Equal(t, c.want, strings.TrimSpace(string(out)), name)
	}
}
