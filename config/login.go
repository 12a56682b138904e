package config

import (
	"slices"
	"strings"

	"quoll/internal/properties"
	"quoll/sasl"
	"quoll/zab"
)

// requiredAuth holds the keys that require clients to authenticate.
type requiredAuth struct {
	login    bool // sessionRequireClientSASLAuth
	enforced bool // enforce.auth.enabled
	schemes  []string
}

// providers maps the ZooKeeper classes that authProvider.N may name to their effect. Other classes
// are ignored with a warning.
var providers = map[string]func(*Config){
	"SASLAuthenticationProvider":     func(c *Config) { c.Login.AllowInACLs = true },
	"EnsembleAuthenticationProvider": func(c *Config) { c.EnsembleNames = append([]string{}, c.EnsembleNames...) },
	"DigestAuthenticationProvider":   func(*Config) {}, // always enabled, like those below
	"IPAuthenticationProvider":       func(*Config) {},
	"X509AuthenticationProvider":     func(*Config) {}, // on TLS connections
}

// applyNumbered applies the authentication keys that may be repeated, such as authProvider.1 and
// authProvider.2.
func (z *zooCfg) applyNumbered(s setting) bool {
	switch prefix, _, _ := strings.Cut(s.name, "."); prefix {
	case "superUser":
		if s.value != "" {
			z.cfg.Login.SuperUsers = append(z.cfg.Login.SuperUsers, s.value)
		}
		return true
	case "authProvider":
		class := s.value[strings.LastIndex(s.value, ".")+1:]
		if use, ok := providers[class]; ok && strings.HasPrefix(s.value, "org.apache.zookeeper.server.auth.") {
			use(&z.cfg)
			return true
		}
	}
	return false
}

func setSuperPassword(z *zooCfg, value string) error {
	z.cfg.Login.SuperPassword = sasl.Secret(value)
	return nil
}

// setEnsembleNames parses a list of names.
func setEnsembleNames(z *zooCfg, value string) error {
	for name := range strings.SplitSeq(value, ",") {
		z.cfg.EnsembleNames = append(z.cfg.EnsembleNames, strings.TrimSpace(name))
	}
	return nil
}

// setFlag parses true or false.
func setFlag(field func(*zooCfg) *bool) func(*zooCfg, string) error {
	return func(z *zooCfg, value string) (err error) {
		*field(z), err = properties.Bool(value)
		return err
	}
}

// setSchemes parses a list of authentication schemes.
func setSchemes(z *zooCfg, value string) error {
	for scheme := range strings.SplitSeq(value, ",") {
		scheme = strings.TrimSpace(scheme)
		if scheme != "" {
			z.required.schemes = append(z.required.schemes, scheme)
		}
	}
	return nil
}

// finishRequiredAuth determines whether and how clients must authenticate. As in ZooKeeper,
// sessionRequireClientSASLAuth takes precedence.
func (z *zooCfg) finishRequiredAuth() {
	d := &z.required
	key := "enforce.auth.schemes"
	switch {
	case d.login:
		z.cfg.RequireAuth = []string{zab.SchemeSASL}
		key = "sessionRequireClientSASLAuth"
	case d.enforced && len(d.schemes) == 0:
		z.fail(z.at("enforce.auth.enabled"), "needs an authentication scheme: also set enforce.auth.schemes, for example to sasl")
	case d.enforced:
		z.cfg.RequireAuth = d.schemes
	case len(d.schemes) > 0:
		z.warnIneffective(z.at(key), "enforce.auth.enabled=true")
	}
	switch login := &z.cfg.Login; {
	case !slices.Contains(z.cfg.RequireAuth, zab.SchemeSASL) || login.File != "":
	case login.AllowInACLs:
		z.warn(z.at(key), "%s", noLoginFile)
	default:
		z.fail(z.at(key), "%s", noLoginFile)
		z.refused["enforce.auth.schemes"] = true // or checkRequiredAuth reports it again
	}
}

// LoginKey is the key, in zoo.cfg or on the command line, that names the JAAS file.
const LoginKey = "java.security.auth.login.config"

const noLoginFile = "no client can authenticate with sasl: specify a JAAS file with " + LoginKey

// checkRequiredAuth rejects a required scheme that no client could satisfy.
func (c *Config) checkRequiredAuth(f *errorList) {
	if _, err := sasl.ParseNames(c.Login.NameRules); err != nil {
		f.add("security.auth_to_local", "%v", err)
	}
	for _, scheme := range c.RequireAuth {
		switch {
		case scheme == zab.SchemeDigest && !c.DigestDisabled, scheme == zab.SchemeIP:
		case scheme == zab.SchemeX509 && (c.SecureClientAddress != "" || c.MixedClientPort):
		case scheme == zab.SchemeX509:
			f.add("enforce.auth.schemes", "x509 requires TLS: replace clientPort with secureClientPort")
		case scheme == zab.SchemeSASL && (c.Login.File != "" || c.Login.AllowInACLs):
		case scheme == zab.SchemeSASL:
			f.add("enforce.auth.schemes", "%s", noLoginFile)
		default:
			f.add("enforce.auth.schemes", "no client can authenticate with %q: use sasl, x509, digest or ip", scheme)
		}
	}
}

// checkLinkLogin rejects quorum authentication settings that would lock this server out of its own
// ensemble.
func (c *Config) checkLinkLogin(f *errorList) {
	const (
		enable  = "quorum.auth.enableSasl"
		logIn   = "quorum.auth.learnerRequireSasl"
		require = "quorum.auth.serverRequireSasl"
	)
	switch l := &c.LinkLogin; {
	case l.LogIn && !l.Enabled:
		f.add(logIn, "needs %s=true, or other servers could not authenticate to this one", enable)
	case l.Required && !l.LogIn:
		f.add(require, "needs %s=true and %s=true, or servers with this configuration would reject each other", enable, logIn)
	case l.Enabled && len(c.Servers) > 0 && c.Login.File == "":
		f.add(enable, "needs credentials: set %s to a JAAS file with the sections QuorumServer and QuorumLearner", LoginKey)
	}
}
