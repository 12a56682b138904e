package compare

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFileLimit(t *testing.T) {
	hard, err := exec.CommandContext(t.Context(), "sh", "-c", "ulimit -Hn").Output()
	require.NoError(t, err)
	require.Equal(t, string(hard), fmt.Sprintln(fileLimit()))
}

func TestProcessTime(t *testing.T) {
	before := processTime(os.Getpid())
	for deadline := time.Now().Add(time.Minute); processTime(os.Getpid()) == before; {
		require.True(t, time.Now().Before(deadline), "this loop uses no CPU time")
	}
	require.Zero(t, processTime(-1))
}
