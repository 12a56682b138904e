package compare

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/transport/client"
	"quoll/transport/wire"
)

// Of three failed writes, one takes effect. The run ends among them, which does not cut the gap short.
func TestTallyWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		versions := []int32{1, 2, 0, 0, 0, 4}
		tally, err := tallyWrites(ctx, func() (stat wire.Stat, err error) {
			time.Sleep(time.Second)
			if stat.Version, versions = versions[0], versions[1:]; stat.Version == 0 {
				err = client.ErrConnectionLoss
			}
			return stat, err
		})
		require.NoError(t, err)
		require.Equal(t, writerTally{failed: 3, applied: 1, gap: 4 * time.Second}, tally)

		_, err = tallyWrites(ctx, func() (wire.Stat, error) { return wire.Stat{}, client.ErrSessionExpired })
		require.ErrorIs(t, err, client.ErrSessionExpired)
	})
}
