package config_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const prometheusClass = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n"

// The port for metrics is that of ZooKeeper's provider, and there is none without it.
func TestMetricsKeys(t *testing.T) {
	for text, want := range map[string]string{
		prometheusClass: ":7000",
		prometheusClass + "metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=9141": "127.0.0.1:9141",
		prometheusClass + "metricsProvider.httpPort=0":                                        ":0",
		prometheusClass + "metricsProvider.httpPort=-1":                                       "",
		"": "",
		"metricsProvider.className=org.apache.zookeeper.metrics.impl.DefaultMetricsProvider": "",
	} {
		cfg, warnings, err := read(t, files{"zoo.cfg": base + text})
		require.NoError(t, err, text)
		require.Empty(t, warnings, text)
		require.Equal(t, want, cfg.MetricsAddress, text)
	}
	cfg, _, err := read(t, files{"zoo.cfg": base + prometheusClass + "metricsProvider.exportJvmInfo=false"})
	require.NoError(t, err)
	require.True(t, cfg.NoProcessMetrics)
	for line, want := range map[string]string{
		"metricsProvider.className=com.example.Graphite": "ignored: there is no JVM to load a custom class; " +
			"org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider is built in",
		"metricsProvider.httpPort=7000":     "has no effect without metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
		"metricsProvider.exportJvmInfo=yes": `"yes" is neither true nor false; treated as false, as in ZooKeeper`,
	} {
		_, warnings, err := read(t, files{"zoo.cfg": base + line})
		require.NoError(t, err)
		require.Len(t, warnings, 1)
		require.Contains(t, warnings[0], want)
	}
	for line, want := range map[string]string{
		"metricsProvider.httpPort=x":     `zoo.cfg:4: metricsProvider.httpPort: "x" is not a number: use a port number, 0 for any free one, or -1 for none`,
		"metricsProvider.httpPort=70000": `zoo.cfg:4: metricsProvider.httpPort: "70000" is too large: the maximum is 65535: use a port number, 0 for any free one, or -1 for none`,
		"metricsProvider.httpHost=a b":   `zoo.cfg:4: metricsProvider.httpHost: "a b" is not an address`,
		"metricsProvider.httpsPort=7001\nmetricsProvider.ssl.need.client.auth=maybe\nmetricsProvider.ssl.keyStore.location=/k.pem\n" +
			"metricsProvider.ssl.trustStore.location=/t.pem": `zoo.cfg:5: metricsProvider.ssl.need.client.auth: "maybe" is neither true nor false`,
	} {
		_, _, err := read(t, files{"zoo.cfg": base + prometheusClass + line})
		require.EqualError(t, err, want)
	}
}
