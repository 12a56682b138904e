{{/*
Decides how the servers authenticate each other, and returns JSON:

  mode      what the pods do; "" if only they can find out, from the key "mode" of the Secret
  running   what the existing ensemble does
  generate  whether this installation or upgrade creates the Secret
  lost      whether the ensemble needs a Secret that is gone

Without a cluster, as in helm template and Argo CD, lookup finds nothing, and every rendering looks
like a first installation. It must then neither make up a password nor change the mode.
*/}}
{{- define "quoll.peerAuth" }}
{{- $name := include "quoll.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $hasCluster := not (empty (lookup "apps/v1" "StatefulSet" $namespace "")) }}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $secret := lookup "v1" "Secret" $namespace (print $name "-peers") }}
{{- $pod := lookup "v1" "Pod" $namespace (print $name "-1") }}
{{- $orphaned := and $pod (not (dig "metadata" "deletionTimestamp" "" $pod)) }}
{{- $new := and $hasCluster .Release.IsInstall (not $set) (not $orphaned) }}

{{- $running := dig "data" "mode" "" $secret | b64dec | default "none" }}
{{- if $set }}
  {{- /* The chart of v0.11.0 wrote no annotation, and one that was rendered without a cluster is empty. */}}
  {{- $running = dig "metadata" "annotations" "quoll/peer-auth" "none" $set | default $running }}
{{- end }}

{{- $ownSettings := false }}
{{- range $key, $_ := .Values.config }}
  {{- $ownSettings = or $ownSettings (regexMatch `^(zookeeper\.)?quorum\.auth\.` $key) }}
{{- end }}
{{- $forbidsMD5 := false }}
{{- range .Values.extraEnv }}
  {{- $forbidsMD5 = or $forbidsMD5 (and (eq .name "GODEBUG") (contains "fips140=only" (toString .value))) }}
{{- end }}

{{- $mode := dig "mode" "" (.Values.peerAuth | default dict) }}
{{- if $mode }}
  {{- if and $ownSettings (ne $mode "none") }}
    {{- fail (printf "peerAuth.mode=%s contradicts the quorum.auth keys under config: use only one of them" $mode) }}
  {{- end }}
{{- else if or $ownSettings (and $forbidsMD5 (eq (include "quoll.quorumTLS" .) "require")) }}
  {{- $mode = "none" }}
{{- else if $new }}
  {{- $mode = "require" }}
{{- else if $hasCluster }}
  {{- $mode = $running }}
{{- end }}
{{- $needsSecret := not (has $mode (list "" "none")) }}
{{- if and $needsSecret $forbidsMD5 }}
  {{- fail "fips140=only forbids the password with which the servers authenticate each other: use tls.quorum.secretName instead, and set peerAuth.mode=none" }}
{{- end }}

{{- $missing := and $hasCluster $needsSecret (not $secret) }}
{{- $unused := eq $running "none" }}
{{- dict "mode" $mode "running" $running "generate" (and $missing $unused) "lost" (and $missing (not $unused)) | toJson }}
{{- end }}

{{/* The last init container, so that the others can provide a JAAS file. */}}
{{- define "quoll.authenticate" -}}
{{- $mode := (include "quoll.peerAuth" . | fromJson).mode }}
{{- $secret := print (include "quoll.name" .) "-peers" }}
{{- $config := .Values.config | default dict }}
{{- $jaas := get $config "java.security.auth.login.config" | default (get $config "zookeeper.java.security.auth.login.config") -}}
name: authenticate
command:
  - sh
  - -c
  - |
    {{- .Files.Get "authenticate.sh" | replace "$" "$$" | trim | nindent 4 }}
env:
  {{- if $mode }}
  - {name: MODE, value: {{ quote $mode }}}
  {{- else }}
  - {name: MODE, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: mode, optional: true}}}
  {{- end }}
  - {name: PASSWORD, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: password, optional: {{ not $mode }}}}}
  {{- with $jaas }}
  - {name: OWN_JAAS, value: {{ toString . | replace "$" "$$" | quote }}}
  {{- end }}
{{- end }}
