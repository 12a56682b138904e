package config

import (
	"cmp"
	"slices"
	"strings"

	"quoll/secure"
)

// dependency is a set of keys that have no effect without another setting. finishTLS, finishMetrics
// and their relatives report the dependencies that do not fit this form.
type dependency struct {
	keys  string // separated by spaces; a trailing * matches any suffix
	needs string // completes "has no effect without"
	met   func(*Config) bool
}

// dependencies omits initLimit and syncLimit, which every sample zoo.cfg sets for a standalone
// server too. The first unmet one of a key is reported.
var dependencies = []dependency{
	{"quoll.bootstrapWhenAllEmpty", "db.autocreate=false", func(c *Config) bool {
		return c.RequireInitialize
	}},
	{"autopurge.snapRetainCount", "a positive autopurge.purgeInterval", func(c *Config) bool { return c.PurgeInterval >= 0 }},
	{
		"quoll.preferredLeaders quoll.commitAtFollower quoll.clusterName reconfigEnabled observerMasterPort " +
			"quorumListenOnAllIPs localSessionsEnabled sslQuorum portUnification quorum.auth.enableSasl",
		"an ensemble: add server.N lines, and standaloneEnabled=false if there is only one",
		func(c *Config) bool { return !c.Standalone() },
	},
	{"localSessionsUpgradingEnabled", "localSessionsEnabled=true", func(c *Config) bool { return c.LocalSessions }},
	{
		"admin.forceHttps admin.portUnification admin.needClientAuth quoll.admin.znodeBrowser " +
			"admin.snapshot.enabled admin.restore.enabled admin.rateLimiterIntervalInMS",
		adminServerKeys,
		func(c *Config) bool { return c.AdminAddress != "" },
	},
	{"admin.needClientAuth", "admin.forceHttps=true", (*Config).AdminHasTLS},
	{metricsKeys + "exportJvmInfo", metricsKeys + "className=" + prometheusClass + " and its port", func(c *Config) bool {
		return c.MetricsAddress != "" || c.SecureMetricsAddress != ""
	}},
	{
		"sasl.serverconfig superUser superUser.* letAnySaslUserDoX SASLAuthenticationProvider.superPassword " +
			"java.security.krb5.conf security.auth_to_local kerberos.removeHostFromPrincipal kerberos.removeRealmFromPrincipal",
		"a JAAS file: set " + LoginKey,
		func(c *Config) bool { return c.Login.File != "" },
	},
	{
		"quorum.auth.learner.saslLoginContext quorum.auth.server.saslLoginContext quorum.auth.kerberos.servicePrincipal",
		"quorum.auth.enableSasl=true",
		func(c *Config) bool { return c.LinkLogin.Enabled },
	},
	{
		"DigestAuthenticationProvider.superDigest DigestAuthenticationProvider.digestAlg",
		"DigestAuthenticationProvider.enabled=true",
		func(c *Config) bool { return !c.DigestDisabled },
	},
	{"X509AuthenticationProvider.superUser", clientTLSKeys, func(c *Config) bool {
		return c.SecureClientAddress != "" || c.MixedClientPort || (c.AdminHasTLS() && c.AdminClientAuth)
	}},
}

const (
	clientTLSKeys   = "secureClientPort or client.portUnification=true"
	adminServerKeys = "the admin server: set admin.enableServer=true"
)

func (d *dependency) covers(name string) bool {
	return slices.ContainsFunc(strings.Fields(d.keys), func(key string) bool {
		prefix, family := strings.CutSuffix(key, "*")
		return name == key || (family && strings.HasPrefix(name, prefix))
	})
}

// checkDependencies warns about the keys whose dependency is not met.
func (z *zooCfg) checkDependencies() {
	if len(z.errs) > 0 { // the other setting may be there, but rejected
		return
	}
	adminFailed := slices.ContainsFunc(z.warnings, func(w Warning) bool { return strings.HasSuffix(w.Text, adminOff) })
	for _, name := range z.order {
		i := slices.IndexFunc(dependencies, func(d dependency) bool { return d.covers(name) && !d.met(&z.cfg) })
		if i < 0 || (adminFailed && dependencies[i].needs == adminServerKeys) {
			continue
		}
		if z.isChanged(name, name) {
			z.warnIneffective(z.settings[name], dependencies[i].needs)
		}
	}
}

// isChanged reports whether a key has a valid value other than the default of the documented key.
// Generated files spell out many defaults, which ask for nothing.
func (z *zooCfg) isChanged(name, documented string) bool {
	s, given := z.settings[name]
	if !given || s.value == "" || z.forgiven[name] {
		return false
	}
	return !slices.ContainsFunc(keyGroups, func(g keyGroup) bool {
		return slices.ContainsFunc(g.keys, func(k keyRule) bool {
			return k.name == documented && strings.EqualFold(k.def, "`"+s.value+"`")
		})
	})
}

// warnIneffective reports a key that needs another setting. It names no value, because quoll doctor
// shows the text to remote users.
func (z *zooCfg) warnIneffective(s setting, needs string) {
	z.warn(s, "has no effect without %s", needs)
	z.cfg.Ineffective = append(z.cfg.Ineffective, s.name+" has no effect without "+needs)
}

// warnUnusedTLS reports a TLS key of connections that do not use TLS. If there is a key store, its
// warning stands for all keys with that prefix.
func (z *zooCfg) warnUnusedTLS(s setting, key, needs string) {
	_, hasStore := z.settings[strings.TrimSuffix(s.name, key)+"keyStore.location"]
	changed := z.isChanged(s.name, "ssl."+key) && z.isChanged(s.name, s.name)
	if key == "keyStore.location" || (!hasStore && changed) {
		z.warnIneffective(s, needs)
	}
}

// checkTLSDependencies warns about the keys of TLS that is in use whose dependency is not met.
func (z *zooCfg) checkTLSDependencies(t *secure.Settings) {
	prefix := cmp.Or(t.Prefix, "ssl.")
	for _, key := range []string{"trustStore.type", "trustStore.password", "trustStore.passwordPath"} {
		if t.TrustStore.Location == "" && z.isChanged(prefix+key, "") {
			z.warnIneffective(z.at(prefix+key), prefix+"trustStore.location")
		}
	}
	if t.Hostname == secure.No && t.ClientHostname == secure.Yes {
		z.warnIneffective(z.at(prefix+"clientHostnameVerification"), prefix+"hostnameVerification=true")
	}
}
