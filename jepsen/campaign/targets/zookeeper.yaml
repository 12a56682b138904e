# The definition behind `quoll jepsen --target zookeeper`. The format is in docs/harness/HARNESS.md.
name: zookeeper
binary: ../../../build/zookeeper # the jars, from `make build/zookeeper`
# Only a first start may create an empty database. A wiped server must sync before it votes.
init: touch data/initialize
# The first snapshot is never synced. Without trust.empty, a server that has lost it refuses to start.
# The two -XX flags make a start cheaper.
start: >-
  exec java -Xmx2g -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp {{.Binary}}/'*'
  -Dzookeeper.snapshot.trust.empty=true
  -Dorg.slf4j.simpleLogger.showDateTime=true
  "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSS"
  org.apache.zookeeper.server.quorum.QuorumPeerMain {{.Dir}}/zoo.cfg
files:
  data/myid: "{{.ID}}"
  zoo.cfg: |
    tickTime=500
    initLimit=10
    syncLimit=5
    dataDir={{.DataDir}}
    db.autocreate=false
    clientPortAddress={{.Host}}
    clientPort={{.ClientPort}}
    maxClientCnxns=0
    admin.enableServer=false
    4lw.commands.whitelist=*
    {{- with .SnapCount}}
    snapCount={{.}}
    autopurge.purgeInterval=1
    {{- end}}
    {{- if gt (len .Servers) 1}}
    {{- range .Servers}}
    server.{{.ID}}={{.Host}}:{{.PeerPort}}:{{.ElectionPort}}
    {{- end}}
    {{- end}}
    {{- if .KeyStore}}
    sslQuorum=true
    ssl.quorum.keyStore.location={{.KeyStore}}
    ssl.quorum.trustStore.location={{.TrustStore}}
    {{- end}}
start_timeout: 90s
ready: {send: srvr, expect: "Mode: "}
leader: {send: srvr, expect: "Mode: (leader|standalone)"}
# For version 3.9 and later. docs/harness/HARNESS.md explains the exceptions.
guarantees: [all, -C-HOLD, -C-SYNC, -C-EPHLIFE]
survives_disk_loss: false
# ZooKeeper keeps the membership next to zoo.cfg, where it would survive a wipe.
reconfig: false
log_files: log.*
snapshot_files: snapshot.*
