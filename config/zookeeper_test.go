//go:build zookeeper

package config

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// parseConfigs is ZooKeeper's own reader: it prints "ok" or what is wrong for each of the files that are named.
const parseConfigs = `
class ParseConfigs {
	public static void main(String[] files) {
		for (String file : files) {
			try {
				new org.apache.zookeeper.server.quorum.QuorumPeerConfig().parse(file);
				System.out.println("ok");
			} catch (Throwable t) {
				while (t.getCause() != null) t = t.getCause();
				System.out.println(t.toString().replace('\n', ' '));
			}
		}
	}
}`

// stricter are the faults of files that ZooKeeper reads, with the reason why Quoll does not start with them.
var stricter = map[string]string{
	"neither true nor false":               "of the keys for TLS: a server would be open that was meant to be closed",
	"remove this line":                     "ZooKeeper has the protection that is asked for",
	"the minimum is 10ms":                  "no network is as fast as this tickTime",
	"too small: the minimum is 1":          "a limit of 0 ticks is always exceeded",
	"is not a supported hash":              "ZooKeeper refuses each addauth instead",
	"must have the form user:hash":         "nobody would be super",
	"is not set, so no client":             "ZooKeeper runs, and nobody can connect",
	"quotes, which would be part":          "the data would be in another directory than is meant",
	`"0" is not a port`:                    "the others could not connect",
	"does not vote":                        "the weight of a server that is not listed",
	"is not a weight":                      "a negative weight",
	"observers need an ensemble":           "ZooKeeper lets each of them stand alone, with data of its own",
	`"+5" is not a port`:                   "nobody writes it",
	`is not host:quorumPort:elect`:         "a server without a host",
	"needs an authentication scheme":       "ZooKeeper ends a moment later",
	"no client can authenticate with sasl": "ZooKeeper runs, and refuses everything",
	`metricsProvider.httpHost: "5`:         "ZooKeeper ends a moment later",
	"use a port number, 0 for any free":    "ZooKeeper ends a moment later",
	"is not a valid rule: use DEFAULT":     "clients would not get the names that are meant",
}

// Whatever zoo.cfg ZooKeeper reads, Quoll reads it too, or has a reason.
func TestReadsWhatZooKeeperReads(t *testing.T) {
	lib := os.Getenv("ZOOKEEPER_LIB")
	require.NotEmpty(t, lib, "set ZOOKEEPER_LIB to the directory of ZooKeeper's jars; jepsen/compat/run differential does")
	dir := t.TempDir()
	var paths, texts []string
	add := func(myid string, lines ...string) {
		data := filepath.Join(dir, fmt.Sprint(len(paths)))
		require.NoError(t, os.Mkdir(data, 0o755))
		path, text := filepath.Join(data, "zoo.cfg"), strings.Join(append(lines, "dataDir="+data), "\n")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		require.NoError(t, os.WriteFile(filepath.Join(data, "myid"), []byte(myid), 0o644))
		paths, texts = append(paths, path), append(texts, text)
	}
	keys := slices.Sorted(maps.Keys(keyRules))
	for _, k := range ignoredKeys {
		keys = append(keys, strings.TrimSuffix(k.name, "*"))
	}
	for _, key := range keys {
		for value := range strings.SplitSeq("|0|-1|1|7|abc|true|TRUE|yes|no|1.5|0x10|+5|1_000|99999999999|\"5\"|5 # x|5;|5,", "|") {
			// A name would be looked up, and Quoll's own keys are judged by nobody else.
			if !slices.Contains([]string{"clientPortAddress", "secureClientPortAddress", "dynamicConfigFile", "dataDir"}, key) && !strings.HasPrefix(key, "quoll.") {
				add("1", "clientPort=2181", key+"="+value)
			}
		}
	}
	others := []string{"clientPort=2181", "initLimit=5", "syncLimit=2", "server.2=127.0.0.1:5:6", "server.3=127.0.0.1:7:8"}
	for spec := range strings.FieldsSeq("127.0.0.1:1:2 127.0.0.1:1:2:participant 127.0.0.1:1:2:OBSERVER 127.0.0.1:1:2;2181 127.0.0.1:1:2;127.0.0.1:2181 " +
		"127.0.0.1:1:2; 127.0.0.1:1:2: 127.0.0.1:1:2::; 127.0.0.1:1:2:;2181 127.0.0.1:1:2;2181: 127.0.0.1 127.0.0.1:1 :1:2 127.0.0.1:0:2 " +
		"127.0.0.1:01:02 127.0.0.1:1:1 [::1]:1:2 [::1]:1:2:participant;[::1]:2181 ::1:1:2 127.0.0.1:1:2:x 127.0.0.1:70000:2") {
		add("1", append(slices.Clone(others), "server.1="+spec)...)
	}
	for _, more := range []string{
		"group.1=1:2:3", "group.1=1:2:3:", "group.1=1:2\ngroup.2=3\nweight.3=0", "group.1=1:2:3\nweight.9=1", "group.1=1:2:3\nweight.1=-1",
		"server.4=127.0.0.1:9:10:observer\ngroup.1=1:2:3:4\nweight.4=0", "server.0=127.0.0.1:9:10", "server.1001=127.0.0.1:9:10", "peerType=observer",
	} {
		add("1\n", append(slices.Clone(others), "server.1=127.0.0.1:1:2", more)...)
	}
	source := filepath.Join(dir, "ParseConfigs.java")
	require.NoError(t, os.WriteFile(source, []byte(parseConfigs), 0o644))
	out, err := exec.Command("java", append([]string{"-cp", lib + "/*", source}, paths...)...).Output()
	require.NoError(t, err)
	verdicts := slices.DeleteFunc(strings.Split(strings.TrimSpace(string(out)), "\n"), func(line string) bool {
		return strings.Contains(line, " [main] ") // of its log
	})
	require.Len(t, verdicts, len(paths))
	read := 0
	for i, path := range paths {
		if verdicts[i] != "ok" {
			continue
		}
		read++
		if _, _, err := Read(path, nil); err != nil {
			known := func(fault string) bool { return strings.Contains(err.Error(), fault) }
			if !slices.ContainsFunc(slices.Collect(maps.Keys(stricter)), known) {
				t.Errorf("ZooKeeper reads\n%s\n%v", texts[i], err)
			}
		}
	}
	t.Logf("differential: %d of %d files read by ZooKeeper, and by Quoll or not with a reason", read, len(paths))
}
