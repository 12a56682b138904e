{{/* The part of zoo.cfg that all servers share. configure.sh adds the rest. */}}
{{- define "quoll.config" -}}
{{- $name := include "quoll.name" . }}
{{- $tls := .Values.tls -}}
dataDir=/data
dataLogDir=/datalog
clientPort=2181
standaloneEnabled=false
quorumListenOnAllIPs=true
quoll.clusterName={{ .Release.Namespace }}/{{ $name }}
{{- /* Curator connects to the addresses in this list, and no port suits clients both with and without TLS. */}}
{{- $client := ternary ";2181" "" (empty $tls.client.secretName) }}
{{- range $i := until (int .Values.voters) }}
server.{{ add1 $i }}={{ $name }}-{{ add1 $i }}.{{ include "quoll.domain" $ }}:2888:3888{{ $client }}
{{- end }}
{{- range $i := until (int .Values.observers) }}
server.{{ add 101 $i }}={{ $name }}-observer-{{ add 101 $i }}.{{ include "quoll.domain" $ }}:2888:3888:observer{{ $client }}
{{- end }}
{{- if not $tls.client.plaintext }}
clientPortAddress=127.0.0.1
{{- end }}
{{- if $tls.client.secretName }}
secureClientPort=2281
ssl.clientAuth={{ $tls.client.clientAuth }}
ssl.keyStore.location=/tls/client/tls.crt
ssl.keyStore.keyLocation=/tls/client/tls.key
ssl.trustStore.location=/tls/client/ca.crt
{{- end }}
{{- if $tls.quorum.secretName }}
sslQuorum={{ ne (include "quoll.quorumTLS" .) "accept" }}
portUnification={{ ne (include "quoll.quorumTLS" .) "require" }}
ssl.quorum.keyStore.location=/tls/quorum/tls.crt
ssl.quorum.keyStore.keyLocation=/tls/quorum/tls.key
ssl.quorum.trustStore.location=/tls/quorum/ca.crt
{{- end }}
{{- if .Values.metrics.enabled }}
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
metricsProvider.httpPort=7000
{{- end }}
{{- range $key, $value := .Values.config }}
{{- /* Helm prints a large number with an exponent, unless it goes through JSON. */}}
{{ $key }}={{ ternary $value (toJson $value) (kindIs "string" $value) }}
{{- end }}
{{- end }}
