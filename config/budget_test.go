package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDataBudgetSizes(t *testing.T) {
	for value, want := range map[string]int64{
		"512MiB": 512 << 20, "512m": 512 << 20, "1.5 Gi": 3 << 29, "2GB": 2e9, "2000000": 2e6, "OFF": -1,
	} {
		var z zooCfg
		require.NoError(t, setDataBudget(&z, value))
		require.Equal(t, want, z.cfg.DataBudget, value)
	}
}
