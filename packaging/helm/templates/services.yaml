{{- define "quoll.clientPorts" }}
{{- if .Values.tls.client.plaintext }}
    - {name: client, port: 2181}
{{- end }}
{{- if .Values.tls.client.secretName }}
    - {name: client-tls, port: 2281}
{{- end }}
{{- end -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quoll.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "quoll.labels" . | nindent 4 }}
spec:
  selector: {{- include "quoll.serverLabels" . | nindent 4 }}
  ports:
    {{- include "quoll.clientPorts" . }}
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
    {{- include "quoll.clientPorts" . }}
    - {name: quorum, port: 2888}
    - {name: election, port: 3888}
    {{- if .Values.metrics.enabled }}
    - {name: metrics, port: 7000}
    {{- end }}
