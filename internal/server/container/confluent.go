package container

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// confluentKeys are the keys that Confluent's image sets from the variable that confluentName returns.
var confluentKeys = strings.Fields(`clientPort clientPortAddress secureClientPort client.portUnification
	tickTime initLimit syncLimit minSessionTimeout maxSessionTimeout maxClientCnxns cnxTimeout tcpKeepAlive
	snapCount preAllocSize forceSync syncEnabled autopurge.snapRetainCount autopurge.purgeInterval
	electionAlg leaderServes globalOutstandingLimit traceFile skipACL sslQuorum ssl.authProvider
	authProvider.x509 authProvider.sasl X509AuthenticationProvider.superUser
	serverCnxnFactory serverCnxnSocket clientCnxnSocket
	admin.enableServer admin.serverAddress admin.serverPort admin.idleTimeout admin.commandURL`)

// confluentOddKeys are the variables that are spelled in another way.
var confluentOddKeys = [][2]string{
	{"ZOOKEEPER_SERVER_ID", idKey},
	{"ZOOKEEPER_JUTE_MAX_BUFFER", "jute.maxbuffer"},
	{"ZOOKEEPER_FSYNC_WARNING_THRESHOLDMS", "fsync.warningthresholdms"},
	{"ZOOKEEPER_QUORUM_LISTEN_ON_ALL_IPS", "quorumListenOnAllIPs"},
}

// confluentTLSKeys follow ZOOKEEPER_SSL_ and ssl., or ZOOKEEPER_SSL_QUORUM_ and ssl.quorum.
var confluentTLSKeys = [][2]string{
	{"KEYSTORE_LOCATION", "keyStore.location"},
	{"KEYSTORE_PASSWORD", "keyStore.password"},
	{"KEYSTORE_TYPE", "keyStore.type"},
	{"TRUSTSTORE_LOCATION", "trustStore.location"},
	{"TRUSTSTORE_PASSWORD", "trustStore.password"},
	{"TRUSTSTORE_TYPE", "trustStore.type"},
	{"CLIENT_AUTH", "clientAuth"},
	{"ENABLED_PROTOCOLS", "enabledProtocols"},
	{"CIPHER_SUITES", "ciphersuites"},
	{"HOSTNAME_VERIFICATION", "hostnameVerification"},
	{"CRL", "crl"},
	{"OCPS", "ocsp"}, // as that image spells it
	{"CONTEXT_SUPPLIER_CLASS", "context.supplier.class"},
	{"HANDSHAKE_DETECTION_TIMEOUT_MILLIS", "handshakeDetectionTimeoutMillis"},
}

// confluentName returns ZOOKEEPER_ADMIN_SERVER_PORT for admin.serverPort.
func confluentName(key string) string {
	name := []byte("ZOOKEEPER_")
	upper := func(c byte) bool { return 'A' <= c && c <= 'Z' }
	for i, c := range []byte(key) {
		if i > 0 && upper(c) && !upper(key[i-1]) {
			name = append(name, '_')
		}
		name = append(name, c)
	}
	return strings.ToUpper(strings.ReplaceAll(string(name), ".", "_"))
}

// translateConfluent reads the variables of Confluent's image.
func (t *translation) translateConfluent() {
	table := slices.Clone(confluentOddKeys)
	for _, key := range confluentKeys {
		table = append(table, [2]string{confluentName(key), key})
	}
	for _, row := range confluentTLSKeys {
		table = append(table,
			[2]string{"ZOOKEEPER_SSL_" + row[0], "ssl." + row[1]},
			[2]string{"ZOOKEEPER_SSL_QUORUM_" + row[0], "ssl.quorum." + row[1]})
	}
	t.confluent = slices.ContainsFunc(table, func(row [2]string) bool { return t.env.values[row[0]] != "" })
	t.copyAll(table)
	t.confluentMembers()
	if t.confluent { // otherwise it may be meant for a Kafka that shares the environment
		t.logLevel("ZOOKEEPER_LOG4J_ROOT_LOGLEVEL")
	}
}

// oneServerLine matches a single server, with or without its key and its client port.
var oneServerLine = regexp.MustCompile(`^(server\.\d+=)?` + serverAddress + `(;(0\.0\.0\.0:)?\d+)?$`)

// confluentMembers numbers the servers, groups and weights, which are separated by semicolons.
func (t *translation) confluentMembers() {
	text := t.env.values["ZOOKEEPER_SERVERS"]
	if text == "" || (!namesServers.MatchString(text) && t.env.values["ZOOKEEPER_SERVER_ID"] == "") {
		return // a client's connect string is no server list
	}
	t.confluent = true
	text = strings.TrimSuffix(t.env.get("ZOOKEEPER_SERVERS"), ";")
	if oneServerLine.MatchString(text) && !plainServer.MatchString(text) {
		t.warn("ZOOKEEPER_SERVERS is ignored: it is not in Confluent's form, and lists only one server")
		return
	}

	t.ensembleDefaults()
	for _, row := range [][2]string{
		{"ZOOKEEPER_SERVERS", "server."}, {"ZOOKEEPER_GROUPS", "group."}, {"ZOOKEEPER_WEIGHTS", "weight."},
	} {
		for i, entry := range strings.Split(strings.TrimSuffix(t.env.get(row[0]), ";"), ";") {
			entry = strings.TrimSpace(entry)
			if row[1] == "server." && !plainServer.MatchString(entry) {
				t.badList = setting{row[0], "server", entry}
				return
			}
			t.set(row[0], row[1]+strconv.Itoa(i+1), entry)
		}
	}
}
