{{- /* Takes the client values of tls, and the node ports. Without appProtocol, a service mesh holds a
connection back until it has detected the protocol. */}}
{{- define "quoll.clientPorts" }}
{{- if .tls.plaintext }}
    - {name: client, appProtocol: tcp, port: 2181{{ with .nodePorts.client }}, nodePort: {{ . }}{{ end }}}
{{- end }}
{{- if .tls.secretName }}
    - {name: client-tls, appProtocol: tcp, port: 2281{{ with .nodePorts.clientTLS }}, nodePort: {{ . }}{{ end }}}
{{- end }}
{{- end }}
{{- /* helm upgrade --reuse-values from an earlier chart has no such values. */}}
{{- $service := .Values.service | default dict -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quoll.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (include "quoll.labels" . | fromYaml) ($service.labels | default dict) | toJson }}
  {{- with $service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- range $key, $value := omit $service "labels" "annotations" "nodePorts" }}
  {{- with $value }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector: {{- include "quoll.serverLabels" . | nindent 4 }}
  ports:
    {{- include "quoll.clientPorts" (dict "tls" .Values.tls.client "nodePorts" ($service.nodePorts | default dict)) }}
---
# DNS names for the servers. They must resolve before a pod is ready, because it needs its peers first.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quoll.name" . }}-servers
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "quoll.serverLabels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "quoll.serverLabels" . | nindent 4 }}
  ports:
    {{- include "quoll.clientPorts" (dict "tls" .Values.tls.client "nodePorts" dict) }}
    - {name: quorum, appProtocol: tcp, port: 2888}
    - {name: election, appProtocol: tcp, port: 3888}
    {{- if .Values.metrics.enabled }}
    - {name: metrics, port: 7000}
    {{- end }}
