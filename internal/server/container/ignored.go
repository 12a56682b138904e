package container

import "slices"

// The files from which the foreign images take their configuration, and which Quoll does not apply.
var (
	confluentConfigs = []string{
		"/etc/kafka/zookeeper.properties",
		"/etc/confluent/docker/zookeeper.properties.template",
	}
	// bitnamiFallbacks matter only in the absence of bitnamiConfig.
	bitnamiFallbacks = []string{
		"/opt/bitnami/zookeeper/conf/zoo_sample.cfg",
		"/opt/bitnami/zookeeper/conf.default/zoo.cfg",
		"/opt/bitnami/zookeeper/conf.default/zoo_sample.cfg",
		"/bitnami/zookeeper/conf/zoo.cfg",
	}
)

// checkIgnoredConfigs warns of each such file. It refuses one that lists an ensemble if this server
// would run alone.
func (t *translation) checkIgnoredConfigs(p *Plan) {
	names := confluentConfigs
	if _, err := t.host.read(bitnamiConfig); isAbsent(err) {
		names = slices.Concat(names, bitnamiFallbacks)
	}
	for _, name := range names {
		text, err := t.host.read(name)
		if isAbsent(err) || t.host.same(name, p.config) {
			continue
		}
		const advice = "mount its settings as %s, or put them into ZOO_SERVERS and ZOO_CFG_EXTRA"
		if t.countServers(text) > 1 && t.countServers(p.text) <= 1 {
			t.refuse("%s lists several servers but is ignored, so this server would run alone: "+advice, name, p.config)
		} else {
			t.warn("%s is ignored, including any security settings: "+advice, name, p.config)
		}
	}
}

// countServers returns the number of servers in a zoo.cfg and its dynamicConfigFile.
func (t *translation) countServers(text []byte) int {
	all := parseSettings(text)
	if name := all.get("dynamicConfigFile").value; name != "" {
		dynamic, _ := t.host.read(name) // no server starts from a file that it cannot read
		all = append(all, parseSettings(dynamic)...)
	}
	all.remove(func(s setting) bool { return !isServer(s) })
	return len(all)
}
