{{- if .Values.metrics.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "quoll.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (dict) (.Values.metrics.serviceMonitor.labels | default dict) (include "quoll.labels" . | fromYaml) | toJson }}
spec:
  jobLabel: app.kubernetes.io/name # job="quoll", as docs/alerts.yml expects
  selector:
    matchLabels: {{- include "quoll.serverLabels" . | nindent 6 }}
  endpoints:
    - {port: metrics, interval: {{ .Values.metrics.serviceMonitor.interval }}}
{{- end }}
