package config_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/config"
)

const (
	serverForm = "host:quorumPort:electionPort[:participant|:observer][;[clientHost:]clientPort]"
	badEscape  = `malformed \u escape: it needs four hexadecimal digits (double each backslash in a path)`
)

// Every value that cannot be meant, with the whole message.
func TestFaultyLines(t *testing.T) {
	for line, want := range map[string]string{
		"tickTime=\"2000\"":                      `tickTime: "\"2000\"" is not a number; remove the quotes, which are read as part of the value`,
		"quoll.dataBudget=512":                   `quoll.dataBudget: "512" is less than 1MiB: write the size with a unit, like 512MiB, or use off`,
		"quoll.dataBudget=1,5G":                  `quoll.dataBudget: "1,5G" is not a size: write it like 512MiB or 2GB, or use off`,
		"quoll.dataBudget=9999T":                 `quoll.dataBudget: "9999T" is too large: use off for no budget`,
		"quoll.trustedMonitors=prometheus":       `quoll.trustedMonitors: "prometheus" is not an IP address or network: use a value such as 10.0.3.7 or 10.0.3.0/24`,
		"tickTime=2s":                            `tickTime: "2s" is not a number`,
		"tickTime=":                              `tickTime: "" is not a number`,
		"tickTime=2000 # ms":                     `tickTime: "2000 # ms" is not a number (comments must be on their own line)`,
		"tickTime=99999999999":                   `tickTime: "99999999999" is too large: the maximum is 2147483647`,
		"tickTime=0":                             "tickTime: 0 is too small: the minimum is 1",
		"tickTime=9":                             "tickTime: 9ms is too short: the minimum is 10ms",
		"initLimit=0":                            "initLimit: 0 is too small: the minimum is 1",
		"syncLimit=-5":                           "syncLimit: -5 is too small: the minimum is 1",
		"minSessionTimeout=200000":               "minSessionTimeout: 3m20s is longer than maxSessionTimeout, 1m0s",
		"maxClientCnxns=many":                    `maxClientCnxns: "many" is not a number`,
		"clientPort=65536":                       `clientPort: "65536" is not a port: 1..65535`,
		"clientPort=0":                           "clientPort: is not set, so no client could connect: set clientPort=2181",
		"clientPortAddress=a b":                  `clientPortAddress: "a b" is not an address`,
		"secureClientPort=tls":                   `secureClientPort: "tls" is not a port: 1..65535`,
		"electionAlg=0":                          `electionAlg: "0" is not supported: use 3 (fast leader election)`,
		"peerType=follower":                      `peerType: "follower" is not a role: participant or observer`,
		"quorumListenOnAllIPs=yes":               `quorumListenOnAllIPs: "yes" is neither true nor false`,
		"standaloneEnabled=maybe":                `standaloneEnabled: "maybe" is neither true nor false`,
		"standaloneEnabled=false":                "standaloneEnabled: false needs server lines: at least server.1",
		"autopurge.purgeInterval=x":              `autopurge.purgeInterval: "x" is not a number`,
		"autopurge.purgeInterval=9999999999999d": `autopurge.purgeInterval: "9999999999999" is too large: the maximum is 106751`,
		"autopurge.snapRetainCount=three":        `autopurge.snapRetainCount: "three" is not a number`,
		"quoll.clusterName=":                     "quoll.clusterName: is empty",
		"quoll.clusterName=a\\u0007":             "quoll.clusterName: must have at most 255 bytes and no control characters",
		"DigestAuthenticationProvider.digestAlg=MD2": `DigestAuthenticationProvider.digestAlg: "MD2" is not a supported hash algorithm: ` +
			"use SHA1, SHA-256, SHA-512, SHA3-256 or a similar one",
		"DigestAuthenticationProvider.superDigest=secret": "DigestAuthenticationProvider.superDigest: " +
			"must have the form user:hash, such as super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
		"DigestAuthenticationProvider.superDigest=super:secret": "DigestAuthenticationProvider.superDigest: " +
			"the text after super: is not a base64 hash: use the hash of super:password",
		"dataLogDir=":                      "dataLogDir: is empty",
		"dataLogDir=C:\\users":             "dataLogDir: " + badEscape,
		"dynamicConfigFile={dir}/none":     "dynamicConfigFile: open none: no such file or directory",
		"server.-1=a:1:2":                  `server.-1: "-1" is not a server ID: expected 0..9223372036854775807`,
		"server.9223372036854775808=a:1:2": `server.9223372036854775808: "9223372036854775808" is not a server ID: expected 0..9223372036854775807`,
		"server.x=a:1:2":                   `server.x: "x" is not a server ID: expected 0..9223372036854775807`,
		"server.1=a:1":                     `server.1: "a:1" is not ` + serverForm,
		"server.1=:1:2":                    `server.1: ":1:2" is not ` + serverForm,
		"server.1=":                        `server.1: "" is not ` + serverForm,
		"server.1=a:1:2:participant:4":     `server.1: "a:1:2:participant:4" has too many colons: write ` + serverForm + `, with an IPv6 address in brackets`,
		"server.1=fe80::1:2888:3888":       `server.1: "fe80::1:2888:3888" has too many colons: write ` + serverForm + `, with an IPv6 address in brackets`,
		"server.1=[::1:2888:3888":          `server.1: "[::1:2888:3888": write an IPv6 address as [address]:port`,
		"server.1=a b:1:2":                 `server.1: "a b:1:2" has an invalid host`,
		"server.1=a:1:2:leader":            `server.1: "leader" is not a role: participant or observer`,
		"server.1=a:x:2":                   `server.1: "x" is not a port: 1..65535`,
		"server.1=a:1:70000":               `server.1: "70000" is not a port: 1..65535`,
		"server.1=a:1:2;x":                 `server.1: "x" is not a port: 1..65535`,
		"server.1=a:1:2;b:c:3":             `server.1: client address "b:c:3" is not [host:]port`,
		"server.1=a:1:2;[::1]":             `server.1: "[::1]": write an IPv6 address as [address]:port`,
		"server.1=a:1:2;1;x":               `server.1: "x" is not a port: 1..65535`,
		"server.1=a:1:2;1;2;3":             `server.1: "a:1:2;1;2;3" has too many semicolons: write ` + serverForm,
		"server.1=a:1:2|b:1:2:observer":    "server.1: the addresses of one server have different roles",
		"group.x=1":                        `group.x: "x" is not a group number`,
		"group.1=1,2":                      `group.1: "1,2" is not a server ID: expected 0..9223372036854775807; write group.1=1:2:3`,
		"weight.1=heavy":                   `weight.1: "heavy" is not a weight: expected a non-negative integer`,
		"weight.a=1":                       `weight.a: "a" is not a server ID: expected 0..9223372036854775807`,
	} {
		text := base + line
		if strings.HasPrefix(line, "clientPort=") {
			text = "dataDir={dir}/data\n\n" + line
		}
		_, _, err := read(t, files{"zoo.cfg": text})
		require.EqualError(t, err, "zoo.cfg:3: "+want, line)
	}
}

// Settings that are sound one by one and faulty together. Three servers are a, b and c.
func TestFaultyFiles(t *testing.T) {
	three := base + "initLimit=5\nsyncLimit=2\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
	for name, c := range map[string]struct {
		text, myid string
		want       string
	}{
		"nothing": {
			"", "", "zoo.cfg: clientPort: is not set, so no client could connect: set clientPort=2181\n" +
				"zoo.cfg: dataDir: is not set: specify the directory for snapshots and transaction logs",
		},
		"no dataDir": {
			"clientPort=2181\n", "",
			"zoo.cfg: dataDir: is not set: specify the directory for snapshots and transaction logs",
		},
		"secure address without port": {
			"dataDir={dir}/data\nclientPort=2181\nsecureClientPortAddress=10.0.0.1\n", "",
			"zoo.cfg:3: secureClientPortAddress: needs a secureClientPort",
		},
		"one port for both": {
			"dataDir={dir}/data\nclientPort=2181\nsecureClientPort=2181\n", "",
			"zoo.cfg:3: secureClientPort: is the same as clientPort: use another port, or replace it with client.portUnification=true",
		},
		"a second secure port": {
			"dataDir={dir}/data\nsecureClientPort=2281\nserver.1=a:1:2;;2282\nstandaloneEnabled=false\n", "1",
			"zoo.cfg:2: secureClientPort: differs from 0.0.0.0:2282 in server.1: remove one of them",
		},
		"address without port": {
			"dataDir={dir}/data\nclientPortAddress=10.0.0.1\n", "",
			"zoo.cfg:2: clientPortAddress: needs a clientPort",
		},
		"no myid": {
			three, "",
			"data/myid: cannot be read: an ensemble member needs a file with its ID, the N of its server.N line, " +
				"alone on the first line: open data/myid: no such file or directory",
		},
		"empty myid":   {three, "\n1", `data/myid:1: "" is not a server ID: expected 0..9223372036854775807`},
		"myid a word":  {three, "one\n", `data/myid:1: "one" is not a server ID: expected 0..9223372036854775807`},
		"myid 0":       {three, "0\n", `data/myid:1: 0 is this server's ID, but there is no server.0 line`},
		"myid -1":      {three, "-1\n", `data/myid:1: "-1" is not a server ID: expected 0..9223372036854775807`},
		"another myid": {three, "4\n", "data/myid:1: 4 is this server's ID, but there is no server.4 line"},
		"myid 255": {
			three, "255",
			`data/myid:1: 255 is this server's ID, but there is no server.255 line`,
		},
		"server beyond the last": {
			three + "server.9223372036854775808=d:1:2\n", "1",
			`zoo.cfg:8: server.9223372036854775808: "9223372036854775808" is not a server ID: expected 0..9223372036854775807`,
		},
		"one server twice":       {three + "server.03=d:1:2\n", "1", "zoo.cfg:8: server.03: server 3 is listed twice"},
		"port for observers":     {three + "observerMasterPort=2\n", "1", "zoo.cfg:8: observerMasterPort: 2 is also a port of server.1: they must differ"},
		"equal ports":            {three + "server.4=d:7:7\n", "1", "zoo.cfg:8: server.4: quorum and election port are both 7: they must differ"},
		"one address twice":      {three + "server.4=c:1:5\n", "1", "zoo.cfg:8: server.4: c:1 cannot be the quorum address: it is already the quorum address of server.3"},
		"election at the quorum": {three + "server.4=c:5:1\n", "1", "zoo.cfg:8: server.4: c:1 cannot be the election address: it is already the quorum address of server.3"},
		"client port between servers": {
			strings.Replace(three, "2181", "2", 1), "1",
			"zoo.cfg:2: clientPort: 2 is also the quorum or election port of server.1: they must differ",
		},
		"TLS port between servers": {
			three + "secureClientPort=2\nssl.keyStore.location=server.pem\n", "1",
			"zoo.cfg:8: secureClientPort: 2 is also the quorum or election port of server.1: they must differ",
		},
		"two client ports": {
			three + "server.4=d:1:2;2182\n", "4",
			"zoo.cfg:2: clientPort: :2181 differs from 0.0.0.0:2182 in server.4: check myid, or remove one of them",
		},
		"two client addresses": {
			three + "server.4=d:1:2;10.0.0.1:2181\nclientPortAddress=10.0.0.2\n", "4",
			"zoo.cfg:2: clientPort: 10.0.0.2:2181 differs from 10.0.0.1:2181 in server.4: check myid, or remove one of them",
		},
		"observers alone": {
			base + "server.1=a:1:2:observer\n", "1",
			"zoo.cfg: standaloneEnabled: observers need an ensemble: with fewer than two participants write " +
				"standaloneEnabled=false, and at least one participant",
		},
		"one participant and an observer": {
			base + "server.1=a:1:2\nserver.2=b:1:2:observer\n", "1",
			"zoo.cfg: standaloneEnabled: observers need an ensemble: with fewer than two participants write " +
				"standaloneEnabled=false, and at least one participant",
		},
		"nobody votes": {
			base + "standaloneEnabled=false\nserver.1=a:1:2:observer\n", "1",
			"zoo.cfg: no server votes: at least one must be a participant",
		},
		"weights without groups": {
			three + "weight.2=2\n", "1",
			"zoo.cfg:5: server.1 is in no group: add it to one, or remove all group.N and weight.N\n" +
				"zoo.cfg:6: server.2 is in no group: add it to one, or remove all group.N and weight.N\n" +
				"zoo.cfg:7: server.3 is in no group: add it to one, or remove all group.N and weight.N",
		},
		"two groups for one": {
			three + "group.1=1:2:3\ngroup.2=3\n", "1",
			"zoo.cfg:7: server.3 is in group.1 and in group.2",
		},
		"a group with a stranger": {three + "group.1=1:2:3:9\n", "1", "zoo.cfg:8: group.1: server.9 does not vote"},
		"a weight for a stranger": {
			three + "group.1=1:2:3\nweight.9=1\n", "1",
			"zoo.cfg:9: weight.9: server.9 does not vote",
		},
		"several faults at once": {
			three + "tickTime=x\nelectionAlg=x\nserver.4=y\n", "1",
			"zoo.cfg:8: tickTime: \"x\" is not a number\nzoo.cfg:9: electionAlg: \"x\" is not supported: use 3 (fast leader election)\n" +
				"zoo.cfg:10: server.4: \"y\" is not " + serverForm,
		},
	} {
		f := files{"zoo.cfg": c.text}
		if c.myid != "" {
			f["data/myid"] = c.myid
		}
		_, _, err := read(t, f)
		require.EqualError(t, err, c.want, name)
	}
}

func TestFaultyDynamicFiles(t *testing.T) {
	for name, c := range map[string]struct{ static, dynamic, want string }{
		"a version line": {
			"", "server.1=a:1:2;2181\nversion=100\n",
			"dyn:2: version: not allowed in the file: the version is the suffix of the file name",
		},
		"another key": {
			"", "tickTime=5\nserver.1=a:1:2;2181\n",
			"dyn:1: tickTime: a dynamicConfigFile may contain only server, group and weight lines",
		},
		"servers in both": {
			"server.2=a:1:2\n", "server.1=a:1:2;2181\n",
			"zoo.cfg:3: server.2: must not be in zoo.cfg when line 2 names a dynamicConfigFile",
		},
		"a bad line": {"", "server.1=a\n", `dyn:1: server.1: "a" is not ` + serverForm},
	} {
		_, _, err := read(t, files{
			"zoo.cfg": "dataDir={dir}/data\ndynamicConfigFile={dir}/dyn\n" + c.static, "dyn": c.dynamic, "data/myid": "1",
		})
		require.ErrorContains(t, err, c.want, name)
	}
}

func TestFaultyDefines(t *testing.T) {
	for define, want := range map[string]string{
		"quoll.clusterName": "-Dquoll.clusterName: is empty",
		"zookeeper.DigestAuthenticationProvider.superDigest=x": "-Dzookeeper.DigestAuthenticationProvider.superDigest: " +
			"must have the form user:hash, such as super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
	} {
		_, _, err := read(t, files{"zoo.cfg": base}, define)
		require.EqualError(t, err, want)
	}
}

func TestNoFile(t *testing.T) {
	_, _, err := config.Read("/nowhere/zoo.cfg", nil)
	require.EqualError(t, err, "configuration: open /nowhere/zoo.cfg: no such file or directory")
}

// A fault is a value with its place, for whoever wants more than the text.
func TestConfigError(t *testing.T) {
	_, _, err := config.Read(writeFile(t, "dataDir=/tmp\nclientPort=x\n"), nil)
	fault, ok := errors.AsType[*config.Error](err)
	require.True(t, ok)
	require.Equal(t, "clientPort", fault.Key)
	require.Equal(t, 2, fault.Line)
	require.True(t, strings.HasSuffix(fault.File, "zoo.cfg"))
}
