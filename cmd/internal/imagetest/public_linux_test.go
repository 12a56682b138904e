package imagetest

// deployments are the settings of public files, by the image that they were written for. Passwords,
// key stores and files that were not published with them are invented. A host directory has the
// owner that the original image needs: root for the official one, which takes it over.
var deployments = map[string][]deployment{
	"official":       official,
	"Bitnami's":      bitnami,
	"Confluent's":    confluent,
	"wurstmeister's": {{name: "wurstmeister/kafka-docker"}},
}

const (
	zoos       = "zoo1 zoo2 zoo3"
	zooServers = "ZOO_SERVERS=server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181"
	anonymous  = "ALLOW_ANONYMOUS_LOGIN=yes"
	providers  = "org.apache.zookeeper.server.auth."
	jaasFile   = "Server { " + providers + `DigestLoginModule required user_app="` + password + `"; };`
	portIsOpen = "nc -z localhost 2181"
)

// links are what Kubernetes sets beside a Service named zookeeper.
var links = []string{
	"ZOOKEEPER_SERVICE_HOST=192.0.2.9", "ZOOKEEPER_SERVICE_PORT=2181", "ZOOKEEPER_SERVICE_PORT_CLIENT=2181",
	"ZOOKEEPER_PORT=tcp://192.0.2.9:2181", "ZOOKEEPER_PORT_2181_TCP=tcp://192.0.2.9:2181", "ZOOKEEPER_PORT_2181_TCP_PORT=2181",
}

var official = []deployment{
	{name: "apache/druid", env: []string{"ZOO_MY_ID=1"}},
	{name: "influxdata/telegraf", env: []string{"ZOO_4LW_COMMANDS_WHITELIST=mntr"}, log: `ZooKeeper audit is disabled\.`},
	{name: "docker-solr/docker-solr-examples", hosts: zoos, env: []string{
		"ZOO_MY_ID={N}", zooServers, "ZOO_4LW_COMMANDS_WHITELIST=mntr, conf, ruok",
		"ZOO_CFG_EXTRA=metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider " +
			"metricsProvider.httpPort=7000 metricsProvider.exportJvmInfo=true",
	}},
	{
		name: "ClickHouse/ClickHouse", hosts: zoos, volumes: "/data /datalog",
		env: []string{"ZOO_MY_ID={N}", zooServers, "ZOO_TICK_TIME=500", "JVMFLAGS=-Dzookeeper.forceSync=no"},
	},
	{
		name: "conduktor/kafka-stack-docker-compose", hosts: zoos, volumes: "/data:0 /datalog:0", needsRoot: true, port: "218{N}",
		env: []string{
			"ZOO_MY_ID={N}", "ZOO_PORT=218{N}",
			"ZOO_SERVERS=server.1=zoo1:2888:3888 server.2=zoo2:2888:3888 server.3=zoo3:2888:3888",
		},
	},
	{
		name: "Altinity/clickhouse-operator", hosts: "zookeeper-0 zookeeper-1 zookeeper-2", env: links,
		volumes: "/var/lib/zookeeper:1000", user: "1000:1000",
		script: `cd /var/lib/zookeeper; mkdir -p data datalog; whoami; chown -R zookeeper data datalog
			echo $((${HOSTNAME##*-} + 1)) >data/myid
			printf '%s\n' dataDir=$PWD/data dataLogDir=$PWD/datalog clientPort=2181 tickTime=2000 initLimit=300 syncLimit=10 \
				maxClientCnxns=2000 maxTimeToWaitForEpoch=2000 maxSessionTimeout=60000000 autopurge.snapRetainCount=10 \
				autopurge.purgeInterval=1 preAllocSize=131072 snapCount=3000000 leaderServes=yes standaloneEnabled=false \
				'4lw.commands.whitelist=*' skipACL=true fastleader.maxNotificationInterval=10000 metricsProvider.httpPort=7000 \
				metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider \
				group.1=1:2:3 weight.1=10 weight.2=1 weight.3=1 >/conf/zoo.cfg
			for n in 0 1 2; do echo "server.$((n + 1))=zookeeper-$n:2888:3888"; done >>/conf/zoo.cfg
			echo 'JVMFLAGS="-Xmx4G -XX:+AlwaysPreTouch -Djute.maxbuffer=8388608"' >/conf/java.env
			zkServer.sh start-foreground`,
		probe: `bash -c 'exec 3<>/dev/tcp/127.0.0.1/2181; printf mntr >&3; cat <&3' |
			grep -E 'zk_server_state.leader|zk_peer_state.following - broadcast' && ./bin/zkCli.sh ls /`,
	},
	{
		name: "apache/hive, with passwords for Kerberos", log: `binding to port.*2181.*\n`, login: true,
		files: map[string]string{"/conf/jaas.conf": jaasFile},
		env: []string{
			"JVMFLAGS=-Djava.security.auth.login.config=/conf/jaas.conf",
			"ZOO_CFG_EXTRA=authProvider.1=" + providers + "SASLAuthenticationProvider sessionRequireClientSASLAuth=true",
		},
	},
	{name: "stack whose servers call themselves 0.0.0.0", hosts: zoos, env: []string{
		"ZOO_MY_ID={N}", "ZOO_SERVERS=server.1={zoo1}:2888:3888;2181 server.2={zoo2}:2888:3888;2181 server.3={zoo3}:2888:3888;2181",
	}},
	{name: "Testcontainers class in Java", env: []string{"ZOO_4LW_COMMANDS_WHITELIST=isro,ruok,gtmk,stmk"}, log: `binding to port .*:2181\n`},
	{name: "Testcontainers test in Go", log: `PrepRequestProcessor \(sid:0\) started`},
	{name: "Testcontainers test with Pulsar", env: []string{"ZOO_4LW_COMMANDS_WHITELIST=*", "ZOO_ADMINSERVER_ENABLED=false"}, log: "binding to port"},
	{name: "Testcontainers test of a lock", env: []string{"ZOO_MY_ID=1", "ZOO_SERVERS=server.1=0.0.0.0:2888:3888;2181"}, log: "binding to port"},
	{
		name: "configuration center", volumes: "/data /datalog", probe: "zkServer.sh status",
		env: []string{"ZOO_4LW_COMMANDS_WHITELIST=*", "ZOO_MAX_CLIENT_CNXNS=60"},
	},
	{name: "SolrCloud with two volumes", hosts: "zoo", volumes: "/data /datalog", env: []string{"ZOO_4LW_COMMANDS_WHITELIST=mntr,conf,ruok"}},
	{name: "SolrCloud with one volume", hosts: "zoo", volumes: "/data", env: []string{
		"ZOO_MY_ID=1", "ZOO_SERVERS=server.1=zoo:2888:3888:participant;2181",
		"JVMFLAGS=-Djute.maxbuffer=2097152 -Dzookeeper.4lw.commands.whitelist=mntr,conf,ruok",
	}},
	{name: "Solr test on another port", hosts: "zoo1-test", port: "2182", env: []string{"ZOO_MY_ID=1", "ZOO_SERVERS=server.1=zoo1-test:2888:3888;2182"}},
	{name: "manifest from Kompose", env: append([]string{anonymous}, links...)},
}

var (
	bitnamiLogin = []string{"ZOO_ENABLE_AUTH=yes", "ZOO_SERVER_USERS=app", "ZOO_SERVER_PASSWORDS=" + password}
	bitnamiCerts = map[string]string{
		"/bitnami/zookeeper/certs/key.jks": "@server.jks", "/bitnami/zookeeper/certs/trust.jks": "@trust.jks",
	}
)

// bitnamiStores returns the variables for the stores in bitnamiCerts, for CLIENT or QUORUM.
func bitnamiStores(sides ...string) (env []string) {
	for _, side := range sides {
		prefix := "ZOO_TLS_" + side
		env = append(env, prefix+"_ENABLE=True",
			prefix+"_KEYSTORE_FILE=/bitnami/zookeeper/certs/key.jks", prefix+"_KEYSTORE_PASSWORD=@password",
			prefix+"_TRUSTSTORE_FILE=/bitnami/zookeeper/certs/trust.jks", prefix+"_TRUSTSTORE_PASSWORD=@password")
	}
	return env
}

var bitnami = []deployment{
	{name: "bitnami/containers, one server", env: []string{anonymous}, volumes: "/bitnami/zookeeper"},
	{
		name: "bitnami/containers, three servers", hosts: "zookeeper zookeeper2 zookeeper3", volumes: "/bitnami",
		env: []string{anonymous, "ZOO_SERVER_ID={N}", "ZOO_SERVERS=zookeeper:2888:3888,zookeeper2:2888:3888,zookeeper3:2888:3888"},
	},
	{name: "Cooltk63/TK", env: []string{anonymous, "ZOO_ENABLE_AUTH=no"}, volumes: "/bitnami/zookeeper"},
	{name: "Testcontainers module in Rust", env: []string{anonymous}, log: `Started AdminServer.*PrepRequestProcessor \(sid:0\) started`},
	{
		name: "servers that call themselves 0.0.0.0", hosts: zoos, volumes: "/bitnami",
		env: []string{anonymous, "ZOO_SERVER_ID={N}", "ZOO_SERVERS={zoo1}:2888:3888,{zoo2}:2888:3888,{zoo3}:2888:3888"},
	},
	{name: "library catalog on Swarm", swarm: true, hosts: "zk1 zk2 zk3", volumes: "/bitnami", env: []string{
		anonymous, "ZOO_SERVER_ID={N}", "ZOO_SERVERS=zk1:2888:3888::1 zk2:2888:3888::2 zk3:2888:3888::3",
		"ZOO_LISTEN_ALLIPS_ENABLED=yes", "ZOO_4LW_COMMANDS_WHITELIST=srvr,mntr,conf,ruok,stat", "ZOO_HEAP_SIZE=512",
		"ZOO_AUTOPURGE_INTERVAL=24", "ZOO_AUTOPURGE_RETAIN_COUNT=8", "ZOO_MAX_SESSION_TIMEOUT=5000",
	}},
	{
		name: "SolrCloud", probe: portIsOpen,
		env: []string{anonymous, "ZOO_SERVER_ID=1", "ZOO_4LW_COMMANDS_WHITELIST=srvr,mntr,conf,ruok", "BITNAMI_DEBUG=true"},
	},
	{
		name: "mounted zoo.cfg", volumes: "/data:1001", needsRoot: true, probe: "echo ruok | nc localhost 2181 | grep imok",
		env:   []string{anonymous, "ZOO_4LW_COMMANDS_WHITELIST=srvr,ruok"},
		files: map[string]string{"/opt/bitnami/zookeeper/conf/zoo.cfg": "dataDir=/data\nclientPort=2181\n4lw.commands.whitelist=ruok\n"},
	},
	{name: "Kafka with SASL", login: true, env: append([]string{"ALLOW_ANONYMOUS_LOGIN=no"}, bitnamiLogin...)},
	{
		name: "Kafka with SASL and a host directory", login: true, volumes: "/bitnami/zookeeper/data:1001", needsRoot: true,
		env: append([]string{"ZOO_CLIENT_USER=app", "ZOO_CLIENT_PASSWORD=" + password}, bitnamiLogin...),
	},
	{name: "authentication without users", env: []string{"ZOO_ENABLE_AUTH=yes"}, refusal: "set ZOO_SERVER_USERS and ZOO_SERVER_PASSWORDS"},
	{
		name: "Baskerville, with TLS and SASL", hosts: zoos, user: "0:0", volumes: "/bitnami/zookeeper:1001 /datalog",
		port: "3181", login: true, tls: true, files: bitnamiCerts,
		env: append(append(bitnamiStores("CLIENT", "QUORUM"), bitnamiLogin...),
			"ZOO_TLS_PORT_NUMBER=3181", "ZOO_CLIENT_USERS=app", "ZOO_CLIENT_PASSWORD="+password,
			"ZOO_SERVER_ID={N}", "ZOO_SERVERS={zoo1}:2888:3888,{zoo2}:2888:3888,{zoo3}:2888:3888"),
	},
}

const (
	clientPort     = "ZOOKEEPER_CLIENT_PORT=2181"
	tickTime       = "ZOOKEEPER_TICK_TIME=2000"
	confluentDisks = "/var/lib/zookeeper/data /var/lib/zookeeper/log"
)

var confluent = []deployment{
	{name: "confluentinc/kafka-images, host network", hosts: zoos, hostNetwork: true, port: "{N+1}2181", env: []string{
		"ZOOKEEPER_SERVER_ID={N}", "ZOOKEEPER_CLIENT_PORT={N+1}2181", tickTime, "ZOOKEEPER_INIT_LIMIT=5", "ZOOKEEPER_SYNC_LIMIT=2",
		"ZOOKEEPER_SERVERS=localhost:22888:23888;localhost:32888:33888;localhost:42888:43888",
	}},
	{name: "confluentinc/kafka-images, bridged", hosts: "zookeeper-1 zookeeper-2 zookeeper-3", env: []string{
		"ZOOKEEPER_SERVER_ID={N}", clientPort, tickTime, "ZOOKEEPER_INIT_LIMIT=5", "ZOOKEEPER_SYNC_LIMIT=2",
		"ZOOKEEPER_SERVERS=zookeeper-1:2888:3888;zookeeper-2:2888:3888;zookeeper-3:2888:3888",
	}},
	{
		name: "confluentinc/kafka-images, another user", user: "12345:0", port: "22181",
		volumes: "/var/lib/zookeeper/data:12345 /var/lib/zookeeper/log:12345",
		env: []string{
			"ZOOKEEPER_SERVER_ID=1", "ZOOKEEPER_CLIENT_PORT=22181", "ZOOKEEPER_TICK_TIME=5555", "ZOOKEEPER_INIT_LIMIT=25",
			"ZOOKEEPER_SYNC_LIMIT=20", "ZOOKEEPER_QUORUM_LISTEN_ON_ALL_IPS=false", "ZOOKEEPER_AUTO_PURGE_INTERVAL=2",
			"ZOOKEEPER_SNAP_RETAIN_COUNT=4",
		},
	},
	{name: "datahub-project/datahub, without its unused volume", env: []string{clientPort, tickTime}},
	{name: "OpenVisualCloud/Ad-Insertion-Sample", env: []string{
		"ZOOKEEPER_SERVER_ID=1", clientPort, tickTime, "KAFKA_HEAP_OPTS=-Xmx20g -Xms20g", "ZOOKEEPER_MAX_CLIENT_CNXNS=40000",
		"ZOOKEEPER_LOG4J_LOGGERS=zookeeper=ERROR", "ZOOKEEPER_LOG4J_ROOT_LOGLEVEL=ERROR",
	}},
	{name: "Sentry on Rancher", volumes: confluentDisks + " /etc/zookeeper/secrets", env: []string{
		clientPort, "CONFLUENT_SUPPORT_METRICS_ENABLE=false", "ZOOKEEPER_LOG4J_ROOT_LOGLEVEL=WARN",
		"ZOOKEEPER_TOOLS_LOG4J_LOGLEVEL=WARN", "KAFKA_OPTS=-Dzookeeper.4lw.commands.whitelist=ruok",
	}},
	{
		name: "test of Pixie's tracer", port: "32181", log: `INFO PrepRequestProcessor \(sid:0\) started`,
		env: []string{"ZOOKEEPER_CLIENT_PORT=32181", tickTime, "ZOOKEEPER_SYNC_LIMIT=2", "ZOOKEEPER_ADMIN_SERVER_PORT=8020"},
	},
	{name: "Testcontainers test with Kafka", env: []string{clientPort}, log: "binding to port"},
	{name: "Kafka with a port probe", probe: portIsOpen, env: []string{"ZOOKEEPER_SERVER_ID=1", clientPort, tickTime, "ZOOKEEPER_SSL_ENABLED=false"}},
	{name: "Kafka with Confluent's probe", env: []string{clientPort, tickTime}, probe: "cub zk-ready localhost:2181 30", missing: "cub"},
	{
		name: "Kafka with SASL", login: true, files: map[string]string{"/etc/kafka/jaas.conf": jaasFile},
		env: []string{clientPort, "KAFKA_OPTS=-Djava.security.auth.login.config=/etc/kafka/jaas.conf " +
			"-Dzookeeper.authProvider.1=" + providers + "SASLAuthenticationProvider " +
			"-Dzookeeper.allowSaslFailedClients=false -Dzookeeper.requireClientAuthScheme=sasl"},
	},
	{
		name: "Kafka with TLS only", tls: true, files: map[string]string{"/stores/key.jks": "@server.jks", "/stores/trust.jks": "@trust.jks"},
		env: []string{
			"ZOOKEEPER_SECURE_CLIENT_PORT=2181", "ZOOKEEPER_SERVER_CNXN_FACTORY=org.apache.zookeeper.server.NettyServerCnxnFactory",
			"ZOOKEEPER_AUTH_PROVIDER_X509=" + providers + "X509AuthenticationProvider",
			"ZOOKEEPER_SSL_KEYSTORE_LOCATION=/stores/key.jks", "ZOOKEEPER_SSL_KEYSTORE_PASSWORD=@password",
			"ZOOKEEPER_SSL_TRUSTSTORE_LOCATION=/stores/trust.jks", "ZOOKEEPER_SSL_TRUSTSTORE_PASSWORD=@password",
		},
	},
}
