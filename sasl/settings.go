package sasl

import "strings"

// DefaultKerberosFile is the default path of the Kerberos configuration.
const DefaultKerberosFile = "/etc/krb5.conf"

// Settings configures client authentication. Each field names its zoo.cfg key.
type Settings struct {
	// File is the JAAS file (java.security.auth.login.config). If it is empty, SASL is disabled.
	File string
	// Properties are the system properties that File refers to as ${name}.
	Properties map[string]Secret
	// Section is the JAAS section that the server uses (sasl.serverconfig). It defaults to Server.
	Section string
	// SuperPassword overrides the password of the user "super"
	// (SASLAuthenticationProvider.superPassword).
	SuperPassword Secret
	// SuperUsers bypass all ACLs (superUser, superUser.*).
	SuperUsers []string
	// RemoveHost and RemoveRealm shorten Kerberos user names (kerberos.removeHostFromPrincipal and
	// kerberos.removeRealmFromPrincipal).
	RemoveHost, RemoveRealm bool
	// NameRules maps principals to user names (security.auth_to_local). It defaults to DEFAULT.
	NameRules string
	// KerberosFile is the krb5.conf that supplies the realm for the DEFAULT rule
	// (java.security.krb5.conf). It defaults to DefaultKerberosFile.
	KerberosFile string
	// AnyUser, if set, is a name in ACLs that matches every SASL user (letAnySaslUserDoX).
	AnyUser string
	// AllowFailed keeps clients connected after they fail to authenticate (allowSaslFailedClients).
	AllowFailed bool
	// AllowInACLs permits the sasl scheme in ACLs even if File is empty (authProvider.*).
	AllowInACLs bool
}

// Path returns File without the prefixes that Java accepts.
func (s *Settings) Path() string {
	return strings.TrimPrefix(strings.TrimPrefix(s.File, "="), "file:")
}

// ServerSettings configures authentication between the servers of an ensemble. Their credentials
// are in the same JAAS file as the clients'.
type ServerSettings struct {
	// Enabled allows, but does not require, inbound peers to authenticate (quorum.auth.enableSasl).
	Enabled bool
	// LogIn makes this server authenticate on outbound connections, and disconnect from peers that
	// cannot prove their identity (quorum.auth.learnerRequireSasl).
	LogIn bool
	// Required rejects inbound peers that do not authenticate (quorum.auth.serverRequireSasl).
	Required bool
	// UserSection is the JAAS section with this server's own credentials
	// (quorum.auth.learner.saslLoginContext). It defaults to QuorumLearner.
	UserSection string
	// Section is the JAAS section that lists the accepted peers
	// (quorum.auth.server.saslLoginContext). It defaults to QuorumServer.
	Section string
	// ServicePrincipal is the peers' Kerberos service principal, in which _HOST stands for the
	// dialed host (quorum.auth.kerberos.servicePrincipal). It defaults to zkquorum/localhost.
	ServicePrincipal string
}

// Secret is a string that is redacted when formatted or logged.
type Secret string

// String returns a placeholder.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return "(secret)"
}

// GoString returns the same placeholder as String.
func (s Secret) GoString() string { return s.String() }

// MarshalText returns the placeholder for JSON logs.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }
