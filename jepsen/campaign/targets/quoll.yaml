# The definition behind `quoll jepsen --target quoll`. The format is in docs/harness/HARNESS.md.
name: quoll
binary: quoll
start: exec {{.Binary}} serve {{.Dir}}/zoo.cfg
files:
  data/myid: "{{.ID}}"
  zoo.cfg: |
    tickTime=500
    initLimit=10
    syncLimit=5
    dataDir={{.DataDir}}
    clientPortAddress={{.Host}}
    clientPort={{.ClientPort}}
    maxClientCnxns=0
    admin.enableServer=false
    4lw.commands.whitelist=*
    {{- with .SnapCount}}
    snapCount={{.}}
    autopurge.purgeInterval=1
    {{- if le . 100}}{{/* Crash points: a purge must reach the log, or no laggard would get a snapshot. */}}
    preAllocSize=16
    {{- end}}
    {{- end}}
    {{- if gt (len .Servers) 1}}
    {{- range .Servers}}
    server.{{.ID}}={{.Host}}:{{.PeerPort}}:{{.ElectionPort}}
    {{- end}}
    reconfigEnabled=true
    DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=
    {{- end}}
    {{- if .KeyStore}}
    sslQuorum=true
    ssl.quorum.keyStore.location={{.KeyStore}}
    ssl.quorum.trustStore.location={{.TrustStore}}
    {{- end}}
start_timeout: 90s
ready: {send: srvr, expect: "Mode: "}
leader: {send: srvr, expect: "Mode: (leader|standalone)"}
guarantees: [all]
survives_disk_loss: true
reconfig: true
log_files: log.*
snapshot_files: snapshot.*
