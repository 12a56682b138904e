package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestKeepAliveLastsFromOneTickToSyncLimit(t *testing.T) {
	k := keepAlive{limit: 400 * time.Millisecond, began: time.Unix(1, 0)}
	var sent []int
	for ms := range 1000 {
		if k.due(k.began.Add(time.Duration(ms) * time.Millisecond)) {
			sent = append(sent, ms)
		}
	}
	require.Equal(t, []int{10, 110, 210, 310}, sent)
}
