package config

import "strings"

// protections are the keys that restrict access. Misspelling one is an error, because the server
// would otherwise admit clients or peers that it was meant to refuse.
var protections = []string{
	"enforce.auth.enabled", "sessionRequireClientSASLAuth", "sslQuorum",
	"quorum.auth.enableSasl", "quorum.auth.learnerRequireSasl", "quorum.auth.serverRequireSasl",
}

const openPort = "has no effect on clientPort, which would accept clients without a certificate: " +
	"replace clientPort with secureClientPort, or remove this line"

// protectionKey returns the key in protections that name refers to, ignoring case and the
// "zookeeper." prefix.
func protectionKey(name string) (key string, ok bool) {
	bare := strings.TrimPrefix(strings.ToLower(name), "zookeeper.")
	for _, key := range protections {
		if strings.ToLower(key) == bare {
			return key, true
		}
	}
	return "", false
}

// isDemand reports whether value enables such a protection.
func isDemand(value string) bool {
	switch strings.ToLower(value) {
	case "", "false", "no", "off", "0":
		return false
	default:
		return true
	}
}

// checkCertificates rejects ssl.clientAuth=need if no client port uses TLS.
func (z *zooCfg) checkCertificates() {
	s, given := z.settings["ssl.clientAuth"]
	if given && !z.clientsHaveTLS() && strings.EqualFold(s.value, "need") {
		z.fail(s, "%s", openPort)
	}
}
