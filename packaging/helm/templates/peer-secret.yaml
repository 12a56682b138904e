{{- $auth := include "quoll.peerAuth" . | fromJson }}
{{- if $auth.generate }}
# A hook is no part of the release, so no upgrade, rollback or uninstallation changes it. Argo CD
# would prune an object with the release's labels.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "quoll.name" . }}-peers
  namespace: {{ quote .Release.Namespace }}
  labels: {app.kubernetes.io/name: quoll}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: hook-failed # the default would replace an existing Secret
immutable: true
data:
  password: {{ randAlphaNum 43 | b64enc }}
  {{- if eq $auth.mode "require" }}
  mode: {{ b64enc "require" }} # for pods that are rendered without a cluster
  {{- end }}
{{- end }}
