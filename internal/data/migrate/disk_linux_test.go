package migrate

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSealAdvisesAnotherUserOnlyForPermissions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o644))
	err := canExchange(file+"/data", file+"/data/version-2")
	require.ErrorContains(t, err, "correct the path")
	require.NotContains(t, err.Error(), "user")
}
