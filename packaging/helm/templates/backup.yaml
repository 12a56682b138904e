{{- if .Values.backup.enabled }}
{{- $tls := .Values.tls.client }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "quoll.name" . }}-backup
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "quoll.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3600 # a job that hangs would block all later ones
      template:
        metadata:
          labels:
            {{- include "quoll.labels" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "quoll.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "quoll.container" . | nindent 14 }}
              resources: {{ .Values.backup.resources | default dict | toJson }}
              command:
                - sh
                - -ec
                - |
                  export QUOLL_AUTH="digest:super:$SUPER_PASSWORD"
                  # The variable cannot hold a line break, and quoll backup of v0.11.0 does not read it.
                  case $QUOLL_AUTH in
                  *[[:cntrl:]]*) set -- --auth "$QUOLL_AUTH" ;;
                  *) quoll backup --help | grep -q QUOLL_AUTH || set -- --auth "$QUOLL_AUTH" ;;
                  esac
                  quoll backup --server {{ include "quoll.connectString" . }} "$@" \
                  {{- if $tls.secretName }}
                    --tls-ca /tls/ca.crt {{ if eq $tls.clientAuth "need" }}--tls-cert /tls/tls.crt --tls-key /tls/tls.key {{ end }}\
                  {{- end }}
                    /backup/
                  find /backup -maxdepth 1 -name 'snapshot.*' -mmin +{{ mul .Values.backup.keepDays 1440 }} -exec rm {} +
              env:
                - {{ include "quoll.password" . }}
              volumeMounts:
                # Each ensemble has its own directory, so that several can share a claim.
                - {name: backup, mountPath: /backup, subPath: {{ include "quoll.name" . }}}
                {{- if $tls.secretName }}
                - {name: tls, mountPath: /tls, readOnly: true}
                {{- end }}
          volumes:
            - name: backup
              persistentVolumeClaim: {claimName: {{ quote .Values.backup.claimName }}}
            {{- with $tls.secretName }}
            - name: tls
              {{- include "quoll.tlsSecret" . | nindent 14 }}
            {{- end }}
{{- end }}
