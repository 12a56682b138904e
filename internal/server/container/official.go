package container

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

const (
	defaultPort    = "2181"
	defaultDataDir = "/data"
	defaultLogDir  = "/datalog"
)

// officialKeys are the official image's variables for single keys. The defaults match that image's,
// except that Quoll purges old snapshots and logs instead of keeping them forever.
var officialKeys = []setting{
	{"ZOO_TICK_TIME", "tickTime", "2000"},
	{"ZOO_INIT_LIMIT", "initLimit", "5"},
	{"ZOO_SYNC_LIMIT", "syncLimit", "2"},
	{"ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60"},
	{"ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount", ""},
	{"ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval", ""},
	{"ZOO_STANDALONE_ENABLED", "standaloneEnabled", ""},
	{"ZOO_ADMINSERVER_ENABLED", "admin.enableServer", "true"},
	{"ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", ""},
}

// directKeys are those among the translated keys that a system property cannot set.
var directKeys = map[string]bool{
	"dataDir": true, "dataLogDir": true, "clientPort": true, "clientPortAddress": true, "secureClientPort": true,
	"tickTime": true, "initLimit": true, "syncLimit": true, "minSessionTimeout": true, "maxSessionTimeout": true,
	"maxClientCnxns": true, "autopurge.snapRetainCount": true, "autopurge.purgeInterval": true, "peerType": true,
	"reconfigEnabled": true, "quorumListenOnAllIPs": true, "metricsProvider.className": true,
	"metricsProvider.httpPort": true, "standaloneEnabled": true, "electionAlg": true, idKey: true,
}

// official is what the user has set with the official image's variables.
type official struct {
	keys       settings // from the variables for single keys
	lines      []string // of ZOO_SERVERS and ZOO_CFG_EXTRA, which are written as they are
	inLines    settings // the same, parsed
	properties settings // from the JVM flags
}

func (t *translation) confDir() string { return cmp.Or(t.env.get("ZOO_CONF_DIR"), "/conf") }

func (t *translation) jvmFlags() []string {
	return []string{t.env.get("SERVER_JVMFLAGS"), t.env.get("JVMFLAGS")}
}

func (t *translation) readOfficial() *official {
	o := &official{}
	for _, k := range slices.Concat(officialKeys, []setting{
		{"ZOO_PORT", "clientPort", ""},
		{"ZOO_MY_ID", idKey, ""},
		// The image itself sets these two.
		{"ZOO_DATA_DIR", "dataDir", defaultDataDir},
		{"ZOO_DATA_LOG_DIR", "dataLogDir", defaultLogDir},
	}) {
		value := t.env.get(k.variable)
		if value != "" && (value != k.value || !strings.HasSuffix(k.variable, "_DIR")) {
			o.keys.put(setting{k.variable, k.key, value})
		}
	}

	for _, variable := range []string{"ZOO_SERVERS", "ZOO_CFG_EXTRA"} {
		for line := range strings.FieldsSeq(t.env.get(variable)) {
			key, value, _ := strings.Cut(line, "=")
			o.lines = append(o.lines, line)
			o.inLines.put(setting{variable, key, value})
		}
	}

	for _, define := range defines(t.jvmFlags()...) {
		if s := propertySetting("JVMFLAGS", define); !directKeys[s.key] && !isMembership(s) {
			o.properties.put(s)
		}
	}

	for _, name := range []string{"ZOO_LOG_DIR", "ZOO_DATADIR_AUTOCREATE_DISABLE"} {
		t.env.get(name) // the scripts and the server read these
	}
	return o
}

// get returns the user's setting of a key, or the zero setting.
func (o *official) get(key string) setting {
	return cmp.Or(o.inLines.get(key), o.keys.get(key), o.properties.get(key))
}

// listsServers returns a setting that names members, or the zero setting.
func (o *official) listsServers() setting {
	if i := slices.IndexFunc(o.inLines, isServer); i >= 0 {
		return o.inLines[i]
	}
	return o.inLines.get("dynamicConfigFile")
}

var endsWithPort = regexp.MustCompile(`;.*[0-9]`)

// decidesPort returns the line that names the client port or does without one, or the zero setting.
// Without a server list, the official image has a plaintext port even if secureClientPort is set.
func (o *official) decidesPort() setting {
	for _, s := range o.inLines {
		if s.key == "clientPort" || (isServer(s) && endsWithPort.MatchString(s.value)) ||
			(s.key == "secureClientPort" && o.listsServers().key != "") {
			return s
		}
	}
	return setting{}
}

// yieldTo removes the foreign settings that the official variables override.
func (t *translation) yieldTo(o *official) {
	var overridden []string
	t.settings.remove(func(s setting) bool {
		winner := o.get(s.key)
		switch {
		case isMembership(s):
			winner = cmp.Or(winner, o.listsServers())
		case s.key == "clientPort":
			winner = cmp.Or(o.decidesPort(), winner)
		}
		agrees := winner.value == s.value || strings.HasSuffix(winner.value, ";"+s.value)
		if winner.key != "" && !agrees && !slices.Contains(overridden, s.variable) {
			overridden = append(overridden, s.variable)
			t.warn("%s does not set %s, because %s overrides it", s.variable, s.key, winner.variable)
		}
		return winner.key != ""
	})
}

// compose returns the lines of zoo.cfg.
func (t *translation) compose(o *official, dirs place, id string) (lines []string) {
	all := settings{{key: "dataDir", value: dirs.data}, {key: "dataLogDir", value: dirs.log}}
	defaults := slices.Concat(officialKeys, t.defaults)
	if t.bitnami || t.confluent { // a line in zoo.cfg would override the property
		defaults = slices.DeleteFunc(defaults, func(s setting) bool {
			return t.properties.has(s.key) || o.properties.has(s.key)
		})
	}
	for _, s := range slices.Concat(defaults, t.settings, o.keys) {
		if s.value != "" && !slices.Contains([]string{idKey, "dataDir", "dataLogDir"}, s.key) {
			all.put(s)
		}
	}

	port := all.get("clientPort").value
	if o.decidesPort().key != "" {
		port = ""
	} else if !t.settings.has("secureClientPort") { // a foreign server may have no plaintext port
		port = cmp.Or(port, defaultPort)
	}
	all.remove(func(s setting) bool { return s.key == "clientPort" || o.inLines.has(s.key) })

	listed := o.listsServers().key != "" || slices.ContainsFunc(all, isMembership)
	if !listed && strings.EqualFold(cmp.Or(o.get("standaloneEnabled"), all.get("standaloneEnabled")).value, "false") {
		all.put(setting{key: "server." + id, value: strings.TrimSuffix("localhost:2888:3888;"+port, ";")})
		port = ""
	}

	for _, s := range all {
		if t.listedPort && port != "" && isServer(s) && plainServer.MatchString(s.value) && !all.has("clientPortAddress") {
			s.value += ";" + port
		}
		lines = append(lines, s.String())
	}
	if port != "" {
		lines = append(lines, "clientPort="+port)
	}
	return append(lines, o.lines...)
}
