package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Ignoring ZooKeeper 3.10's trust store for the accepting side would admit the wrong certificates.
func TestServerTrustStore(t *testing.T) {
	cfg, _, err := readLines("secureClientPort=2281\nssl.keyStore.location=k\nssl.server.trustStore.location=narrow\nssl.trustStore.location=wide\n")
	require.NoError(t, err)
	require.Equal(t, "narrow", cfg.ClientTLS.TrustStore.Location)
	_, _, err = readLines("sslQuorum=true\nssl.quorum.server.trustStore.location=narrow\n")
	require.ErrorContains(t, err, "for both directions")
}
