package config

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"quoll/internal/properties"
	"quoll/secure"
)

const (
	metricsKeys = "metricsProvider."
	metricsTLS  = metricsKeys + "ssl."

	prometheusClass = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
	metricsPort     = 7000
)

// metricsCfg holds the metricsProvider.* keys, which depend on each other.
type metricsCfg struct {
	prometheus       bool
	host             string
	port, securePort toolPort
	tls              []setting
}

// toolPort is an HTTP port as configured.
type toolPort struct {
	set    bool
	number int64 // 0: any free port; below 0: none
}

// setToolPort reads a port.
func setToolPort(field func(*zooCfg) *toolPort) func(*zooCfg, string) error {
	return func(z *zooCfg, value string) error {
		digits, none := strings.CutPrefix(value, "-")
		n, err := notNegative.parse(digits, math.MaxUint16)
		if err != nil {
			return fmt.Errorf("%w: use a port number, 0 for any free one, or -1 for none", err)
		}
		if none {
			n = -1
		}
		*field(z) = toolPort{set: true, number: n}
		return nil
	}
}

// address returns the address to listen on, or "" if the port is disabled.
func (p toolPort) address(host string) string {
	if !p.set || p.number < 0 {
		return ""
	}
	return joinHostPort(host, int(p.number))
}

// setMetricsClass recognizes ZooKeeper's Prometheus provider. Its other providers open no port.
func setMetricsClass(z *zooCfg, value string) error {
	z.metrics.prometheus = value == prometheusClass
	switch value {
	case prometheusClass, "", "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider", "org.apache.zookeeper.metrics.impl.NullMetricsProvider":
	default:
		z.warn(z.at(metricsKeys+"className"), "ignored: there is no JVM to load a custom class; %s is built in", prometheusClass)
	}
	return nil
}

func setMetricsHost(z *zooCfg, value string) (err error) {
	z.metrics.host, err = z.parseClientHost(metricsKeys+"httpHost", value)
	return err
}

// finishMetrics determines the addresses of the Prometheus endpoint.
func (z *zooCfg) finishMetrics() {
	m := &z.metrics
	if !m.securePort.set || m.securePort.number < 0 {
		z.warnUnusedMetricsTLS()
	}
	if !m.prometheus {
		for _, key := range []string{"httpHost", "httpPort", "httpsPort"} {
			if s, given := z.settings[metricsKeys+key]; given {
				z.warnIneffective(s, metricsKeys+"className="+prometheusClass)
			}
		}
		return
	}
	if !m.port.set && !m.securePort.set {
		m.port = toolPort{set: true, number: metricsPort}
	}
	z.cfg.MetricsAddress = m.port.address(m.host)
	z.cfg.SecureMetricsAddress = m.securePort.address(m.host)
	if z.cfg.SecureMetricsAddress != "" {
		z.finishMetricsTLS()
	}
}

// warnUnusedMetricsTLS reports the metricsProvider.ssl.* keys that would configure an HTTPS port.
func (z *zooCfg) warnUnusedMetricsTLS() {
	for _, s := range z.metrics.tls {
		key := strings.TrimPrefix(s.name, metricsTLS)
		_, err := new(secure.Settings).Set(key, s.value)
		if !errors.Is(err, secure.ErrUnknownKey) || key == "need.client.auth" || key == "want.client.auth" {
			z.warnUnusedTLS(s, key, metricsKeys+"httpsPort")
		}
	}
}

// finishMetricsTLS applies the metricsProvider.ssl.* keys. By default, clients need a certificate.
func (z *zooCfg) finishMetricsTLS() {
	t := &z.cfg.MetricsTLS
	need := true
	want := false
	for _, s := range z.metrics.tls {
		key := strings.TrimPrefix(s.name, metricsTLS)
		var note string
		var err error
		switch key {
		case "need.client.auth":
			need, err = properties.Bool(s.value)
		case "want.client.auth":
			want, err = properties.Bool(s.value)
		default:
			note, err = t.Set(key, s.value)
		}
		switch {
		case errors.Is(err, secure.ErrUnknownKey):
			z.unknownTLSKey(s, key, true)
		case err != nil:
			z.fail(s, "%v", err)
		case note != "":
			z.warn(s, "%s", note)
		}
	}
	switch {
	case need:
		t.ClientAuth = "need"
	case want:
		t.ClientAuth = "want"
	default:
		t.ClientAuth = "none"
	}
	settings := *t
	settings.Prefix = metricsTLS
	z.checkTLS(settings)
}
