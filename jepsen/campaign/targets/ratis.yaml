# A key-value server on Apache Ratis, from the directory ratis. The format is in docs/harness/HARNESS.md.
# The binary is a directory of jars, which make build/known-bugs/ratis-3.3.0 builds.
# The servers tell each other their addresses, so network faults need namespaces, not proxies.
# RATIS_SYNC=1 in the environment makes the server sync the snapshots that Ratis receives.
name: ratis
binary: ../../../build/known-bugs/ratis-3.3.0
start: >-
  exec java -Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp {{.Binary}}/'*'
  -Dorg.slf4j.simpleLogger.showDateTime=true "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSS"
  Server {{.ID}} {{.DataDir}} {{.SnapCount}} {{range .Servers}} {{.Host}},{{.PeerPort}},{{.ClientPort}}{{end}}
client: exec python3 -S {{.TargetDir}}/ratis_client.py {{.Host}} {{.ClientPort}}
start_timeout: 120s
guarantees: [C-LINW, SERVE]
survives_disk_loss: false
