package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSharedHashCoversLaterSettings(t *testing.T) {
	usual := new(Config).SharedHash()
	require.NotEqual(t, usual, (&Config{NoFastFailover: true}).SharedHash())
	require.NotEqual(t, usual, (&Config{DataBudget: 1}).SharedHash())
	require.NotEqual(t, usual, (&Config{KeeperExtensions: true}).SharedHash())
	require.Equal(t, usual, (&Config{DataDir: "/other"}).SharedHash())
}
