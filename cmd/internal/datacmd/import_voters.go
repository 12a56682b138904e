package datacmd

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"quoll/cmd/internal/cli"
	"quoll/internal/source"
	"quoll/properties"
	"quoll/zkdata"
)

// zooKeeperVoters describes the voters of a ZooKeeper ensemble in a form that is the same on all of
// its hosts. It is empty for a standalone server, and if the voters are unknown. cfg may be nil.
func zooKeeperVoters(cfg *source.Config, t *zkdata.Tree) (string, error) {
	if cfg == nil {
		return votersOf(reconfigured(t)), nil
	}
	if _, err := os.Stat(cfg.Path + ".dynamic.next"); err == nil {
		return "", fmt.Errorf("%s.dynamic.next shows that a reconfiguration is in progress, so the hosts may disagree on the voters: "+
			"let ZooKeeper finish it, then stop ZooKeeper again", cfg.Path)
	}
	if name := cfg.Keys["dynamicConfigFile"]; name != "" {
		keys, err := source.ReadProperties(name)
		return votersOf(keys), err
	}
	return votersOf(cfg.Keys), nil
}

// reconfigured returns the settings in /zookeeper/config if a reconfig txn wrote them. Otherwise each
// server fills in that znode from its own zoo.cfg, and only some have saved it in a snapshot.
func reconfigured(t *zkdata.Tree) map[string]string {
	keys := map[string]string{}
	for z := range t.Znodes() {
		if string(z.Path) == cli.ConfigPath && z.Stat.Mzxid.Counter() != 0 {
			lines, _ := properties.Parse(z.Data) // ZooKeeper wrote it
			for _, line := range lines {
				keys[line.Key] = line.Value
			}
		}
	}
	return keys
}

// votersOf lists the voters, groups and weights among settings. It leaves out addresses, because
// each host may name itself 0.0.0.0.
func votersOf(keys map[string]string) string {
	var parts []string
	for key, value := range keys {
		kind, _, _ := strings.Cut(key, ".")
		switch addresses, _, _ := strings.Cut(strings.ToLower(value), ";"); {
		case kind == "server" && !strings.HasSuffix(strings.TrimSpace(addresses), ":observer"):
			parts = append(parts, key)
		case kind == "group":
			members := strings.Split(strings.ReplaceAll(value, " ", ""), ":")
			slices.Sort(members)
			parts = append(parts, key+"="+strings.Join(members, ":"))
		case kind == "weight" && value != "1":
			parts = append(parts, key+"="+value)
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}
