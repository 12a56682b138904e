package recipecmd

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/cli"
)

func TestDefaultGraceFitsTheSession(t *testing.T) {
	var warnings strings.Builder
	for granted, want := range map[time.Duration]time.Duration{
		900 * time.Millisecond: 60 * time.Millisecond, 7500 * time.Millisecond: defaultGrace, time.Hour: defaultGrace,
	} {
		require.Equal(t, want, new(Holder).grace(&cli.Console{Err: &warnings}, granted))
	}
	require.Empty(t, warnings.String())
}
