package config

import (
	"fmt"
	"net/netip"
	"strings"
	"time"
)

// This file defines the keys for the admin server, metrics, logging and auditing.

var adminGroup = keyGroup{title: "Admin server", keys: []keyRule{
	{
		name: "admin.enableServer", kind: kindBoolean, def: "off", instead: adminOff,
		doc: "Enables the HTTP admin server. Setting `admin.serverAddress` or " +
			"`admin.serverPort` also enables it, unless this key is false.",
		set: setAdmin,
	},
	{
		name: adminHost, kind: kindHost, def: "all addresses", instead: adminOff,
		doc: "Address to which the admin server is bound.",
		set: setAdminHost,
	},
	{
		name: adminPort, kind: kindPort, def: "`8080`", instead: adminOff,
		doc: "Port of the admin server. 0 picks a free port, and -1 disables it.",
		set: setAdminPort,
	},
	{
		name: "admin.forceHttps", kind: kindBoolean, def: "`false`", instead: adminOff,
		doc: "Accepts only HTTPS, with the certificates in `ssl.quorum.*`.",
		set: setAdminFlag(func(c *Config) *bool { return &c.AdminTLS }),
	},
	{
		name: "admin.portUnification", kind: kindBoolean, def: "`false`", instead: adminOff,
		doc: "Accepts both HTTP and HTTPS.",
		set: setAdminFlag(func(c *Config) *bool { return &c.MixedAdminPort }),
	},
	{
		name: "admin.needClientAuth", kind: kindBoolean, def: "`false`", instead: adminOff,
		doc: "Requires a client certificate on HTTPS connections.",
		set: setAdminFlag(func(c *Config) *bool { return &c.AdminClientAuth }),
	},
	{
		name: "quoll.admin.znodeBrowser", kind: kindBoolean, def: "`false`", instead: asFalse,
		doc: "Adds a read-only znode browser to the admin page.",
		set: keyFlag(func(c *Config) *bool { return &c.ZnodeBrowser }, true),
	},
	{
		name: "admin.snapshot.enabled", kind: kindBoolean, def: "`true`", instead: asFalse,
		doc: "Enables the `snapshot` command.",
		set: keyFlag(func(c *Config) *bool { return &c.NoAdminSnapshot }, false),
	},
	{
		name: "admin.restore.enabled", kind: kindBoolean, def: "`true`", instead: asFalse,
		doc: "Enables the `restore` command.",
		set: keyFlag(func(c *Config) *bool { return &c.NoAdminRestore }, false),
	},
	{
		name: "admin.rateLimiterIntervalInMS", kind: kindMilliseconds, def: "`300000`", instead: theDefault,
		doc: "Minimum interval between two `snapshot` commands, and between two `restore` " +
			"commands. 0 disables the limit.",
		set: keyMillis(func(c *Config) *time.Duration { return &c.AdminSnapshotInterval }, zeroIsNone),
	},
}}

var metricsGroup = keyGroup{title: "Metrics and four-letter words", keys: []keyRule{
	{
		name: "4lw.commands.whitelist", kind: kindList, def: "`srvr`",
		doc: "Four-letter words that the client port accepts. `*` enables all of them except " +
			"`bkup`, which must be listed by name.",
		set: setFourLetterWords,
	},
	{
		name: "quoll.trustedMonitors", kind: kindList, def: "none",
		doc: "IP addresses or networks, such as `10.0.3.0/24`, to which four-letter words, the admin " +
			"server and the metrics show protected names, sizes and session IDs.",
		set: setTrustedMonitors,
	},
	{
		name: "metricsProvider.className", kind: kindText, def: "none", direct: true,
		doc: "Set to `org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider` to " +
			"enable the Prometheus endpoint.",
		set: setMetricsClass,
	},
	{
		name: "metricsProvider.httpHost", kind: kindHost, def: "all addresses", direct: true,
		doc: "Address to which the metrics ports are bound.",
		set: setMetricsHost,
	},
	{
		name: "metricsProvider.httpPort", kind: kindPort, def: "`7000`", direct: true,
		doc: "Port of the Prometheus endpoint. 0 picks a free port, and -1 disables it. The " +
			"default does not apply if `metricsProvider.httpsPort` is set.",
		set: setToolPort(func(z *zooCfg) *toolPort { return &z.metrics.port }),
	},
	{
		name: "metricsProvider.httpsPort", kind: kindPort, def: "none", direct: true,
		doc: "HTTPS port of the Prometheus endpoint, with the certificates in " +
			"`metricsProvider.ssl.*`.",
		set: setToolPort(func(z *zooCfg) *toolPort { return &z.metrics.securePort }),
	},
	{
		name: "metricsProvider.ssl.need.client.auth", kind: kindBoolean, def: "`true`",
		doc: "Requires a client certificate on the HTTPS port.",
	},
	{
		name: "metricsProvider.ssl.want.client.auth", kind: kindBoolean, def: "`false`",
		doc: "If no certificate is required, verifies one that the client presents.",
	},
	{
		name: "metricsProvider.exportJvmInfo", kind: kindBoolean, def: "`true`", direct: true, instead: asFalse,
		doc: "Exports the process metrics `jvm_*`, `go_*` and `process_*`.",
		set: keyFlag(func(c *Config) *bool { return &c.NoProcessMetrics }, false),
	},
}}

var loggingGroup = keyGroup{title: "Logging and auditing", keys: []keyRule{
	{
		name: "fsync.warningthresholdms", kind: kindMilliseconds, def: "`1000`", instead: theDefault,
		doc: "Logs a warning when an fsync takes at least this long.",
		set: setFsyncWarning,
	},
	{
		name: "quoll.request.warningthresholdms", kind: kindMilliseconds, def: "`1000`", instead: theDefault,
		doc: "Logs requests that take at least this long, with the time spent in each stage. 0 " +
			"disables the slow request log.",
		set: keyMillis(func(c *Config) *time.Duration { return &c.RequestWarning }, zeroIsNone),
	},
	{
		name: "audit.enable", kind: kindBoolean, def: "`false`", instead: asFalse,
		doc: "Writes an audit record for every change that a client of this server requests.",
		set: keyFlag(func(c *Config) *bool { return &c.Audit }, true),
	},
	{
		name: "auditlog.file", kind: kindPath, def: "standard output", instead: "using standard output",
		doc: "Audit log file. A relative path is resolved against `log.dir`.",
		set: keyText(func(c *Config) *string { return &c.AuditFile }),
	},
	{
		name: "log.dir", kind: kindPath, def: "working directory",
		doc: "Base directory for a relative `auditlog.file`. The server's own log always goes " +
			"to standard error.",
		set: setLogDir,
	},
	{
		name: "audit.impl.class", kind: kindText, def: "none",
		doc: "Accepted for compatibility. Records always use the format of ZooKeeper's " +
			"`Slf4jAuditLogger`.",
		set: setAuditClass,
	},
}}

func setTrustedMonitors(z *zooCfg, value string) error {
	var networks []netip.Prefix
	for entry := range strings.FieldsSeq(strings.ReplaceAll(value, ",", " ")) {
		network, err := netip.ParsePrefix(entry)
		if address, notOne := netip.ParseAddr(entry); notOne == nil {
			network, err = address.Unmap().Prefix(address.Unmap().BitLen())
		}
		if err != nil {
			return fmt.Errorf("%q is not an IP address or network: use a value such as 10.0.3.7 or 10.0.3.0/24", entry)
		}
		networks = append(networks, network)
	}
	z.cfg.TrustedMonitors = networks
	return nil
}
