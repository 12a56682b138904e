{{/* Refuses values that contradict each other. values.schema.json checks each by itself. */}}
{{- define "quoll.checkValues" }}
{{- $v := .Values }}
{{- $name := include "quoll.name" . }}
{{- if not $v.image }}
  {{- fail "image is required: build packaging/docker/Dockerfile, push it, and pass --set image=REGISTRY/quoll:TAG" }}
{{- end }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,41}[a-z0-9])?$" $name) }}
  {{- fail (printf "the name %q must start with a letter and have at most 43 letters, digits and hyphens: set fullnameOverride" $name) }}
{{- end }}
{{- if gt (int $v.maxUnavailable) (max 1 (div $v.voters 2)) }}
  {{- fail (printf "maxUnavailable=%v would let a node drain take the quorum of %v voters: lower it" $v.maxUnavailable $v.voters) }}
{{- end }}
{{- if not (or $v.tls.client.plaintext $v.tls.client.secretName) }}
  {{- fail "tls.client.plaintext=false leaves no client port: set tls.client.secretName" }}
{{- end }}
{{- if and $v.tls.quorum.mode (not $v.tls.quorum.secretName) }}
  {{- fail (printf "tls.quorum.mode=%s has no effect without a certificate: set tls.quorum.secretName, or tls.quorum.mode=\"\" for no quorum TLS" $v.tls.quorum.mode) }}
{{- end }}
{{- if and $v.metrics.serviceMonitor.enabled (not $v.metrics.enabled) }}
  {{- fail "metrics.serviceMonitor.enabled needs metrics.enabled" }}
{{- end }}
{{- if and $v.backup.enabled (not (and $v.backup.claimName $v.superuser.secretName)) }}
  {{- fail "backup.enabled needs backup.claimName and superuser.secretName" }}
{{- end }}
{{- if and $v.storage.logClassName (not $v.storage.logSize) }}
  {{- fail "storage.logClassName needs storage.logSize, which gives the transaction log its own volume" }}
{{- end }}
{{- range $v.extraEnv }}
  {{- if regexMatch "^((SERVER_)?JVMFLAGS|ZOO_.*)$" .name }}
    {{- fail (printf "extraEnv: the chart's servers ignore %s: put the settings under config" .name) }}
  {{- end }}
{{- end }}
{{- range $key, $_ := $v.podLabels }}
  {{- if regexMatch "^(app.kubernetes.io/(name|instance|component)|quoll/role)$" $key }}
    {{- fail (printf "podLabels: the chart selects pods by %s: remove it" $key) }}
  {{- end }}
{{- end }}

{{- $owned := dict
  `(server|group|weight)\..*|dynamicConfigFile|reconfigEnabled|standaloneEnabled|peerType` "the chart manages the membership: use voters and observers"
  `dataDir|dataLogDir` "the chart manages the data directories: use storage"
  `db\.autocreate|quoll\.bootstrapWhenAllEmpty` "the chart decides which servers may start an empty tree: use bootstrap"
  `(secureC|c)lientPort(Address)?|quorumListenOnAllIPs|quoll\.clusterName` "the chart manages ports and names"
  `sslQuorum|portUnification|ssl\.clientAuth|ssl\.(quorum\.)?(key|trust)Store\.(keyL|l)ocation` "the chart manages certificates: use tls"
  `metricsProvider\.(className|httpPort)` "the chart manages the metrics port: use metrics" }}
{{- if $v.superuser.secretName }}
  {{- $_ := set $owned `DigestAuthenticationProvider\.(superDigest|digestAlg|enabled)` "superuser.secretName sets a SHA-1 digest: use only one of them" }}
{{- end }}
{{- range $key, $_ := $v.config }}
  {{- range $pattern, $why := $owned }}
    {{- if regexMatch (printf `^(zookeeper\.)?(%s)$` $pattern) $key }}
      {{- fail (printf "config.%s cannot be set, because %s" $key $why) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Refuses upgrades that would cost the running ensemble its quorum. lookup finds nothing without a
cluster (helm template), and helm rollback renders nothing.
*/}}
{{- define "quoll.checkUpgrade" }}
{{- $v := .Values }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- if and (eq (dig "metadata" "labels" "app.kubernetes.io/instance" "" .) $.Release.Name) (eq (dig "metadata" "labels" "quoll/role" "" .) "voter") }}
  {{- if ne .metadata.name (include "quoll.name" $) }}
    {{- fail (printf "a new name would replace the ensemble with an empty one: set fullnameOverride=%s" .metadata.name) }}
  {{- end }}

  {{- $voters := int (get .metadata.annotations "quoll/voters") }}
  {{- $pods := add $v.voters $v.retiring }}
  {{- $steps := dict "none" 0 "accept" 1 "prefer" 2 "require" 3 }}
  {{- $from := get .metadata.annotations "quoll/quorum-tls" }}
  {{- $to := include "quoll.quorumTLS" $ }}
  {{- $distance := sub (get $steps $to) (get $steps $from) }}
  {{- $auth := include "quoll.peerAuth" $ | fromJson }}
  {{- $authDistance := sub (get $steps $auth.mode) (get $steps $auth.running) }}
  {{- $rolledOut := and
    (eq (int .metadata.generation) (int .status.observedGeneration))
    (eq (int .spec.replicas) (int .status.updatedReplicas))
    (eq (int .spec.replicas) (int .status.availableReplicas)) }}

  {{- /* In maintenance no server runs, so there is no quorum to lose. */}}
  {{- if not $v.maintenance }}
    {{- if lt $pods $voters }}
      {{- fail (printf "this would stop voters before the ensemble has removed them: upgrade with voters=%v,retiring=%d first, then with retiring=0" $v.voters (sub $voters $v.voters)) }}
    {{- end }}
    {{- if and (lt $pods (int .spec.replicas)) (not $rolledOut) }}
      {{- fail (printf "the retiring servers may still be voters: wait for kubectl rollout status statefulset/%s and then for minReadySeconds, or use helm rollback" .metadata.name) }}
    {{- end }}
    {{- if gt (mul $distance $distance) 1 }}
      {{- fail (printf "quorum TLS cannot go from %s to %s in one rolling restart: take one step per upgrade, in the order none (no tls.quorum.secretName), accept, prefer, require" $from $to) }}
    {{- end }}
    {{- if and $distance (not $rolledOut) }}
      {{- fail (printf "some servers may not have reached tls.quorum.mode=%s: wait for kubectl rollout status statefulset/%s and then for minReadySeconds, or use helm rollback" $from .metadata.name) }}
    {{- end }}
    {{- if $auth.lost }}
      {{- fail (printf "the Secret %s-peers is gone, and a new password would split the ensemble: restore it; or create it with any key \"password\", and delete all server pods" .metadata.name) }}
    {{- end }}
    {{- if gt (mul $authDistance $authDistance) 1 }}
      {{- fail (printf "peerAuth.mode cannot go from %s to %s in one rolling restart: take one step per upgrade, in the order none, accept, prefer, require" $auth.running $auth.mode) }}
    {{- end }}
    {{- if and $authDistance (not $rolledOut) }}
      {{- fail (printf "some servers may not have reached peerAuth.mode=%s: wait for kubectl rollout status statefulset/%s and then for minReadySeconds, or use helm rollback" $auth.running .metadata.name) }}
    {{- end }}

    {{- /* A rollout starts at the highest ordinal, and ignores the health of the pods below it. */}}
    {{- $set := .metadata.name }}
    {{- $down := "" }}
    {{- $overtaken := "" }}
    {{- $ready := 0 }}
    {{- range $i := until $voters }}
      {{- $name := print $set "-" (add1 $i) }}
      {{- $pod := lookup "v1" "Pod" $.Release.Namespace $name }}
      {{- $up := false }}
      {{- range dig "status" "conditions" list $pod }}
        {{- $up = or $up (and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp)) }}
      {{- end }}
      {{- if $up }}{{ $ready = add1 $ready }}{{ $overtaken = $down }}{{ else }}{{ $down = $name }}{{ end }}
    {{- end }}
    {{- if and $overtaken (gt (mul 2 $ready) $voters) (ne $v.updateStrategy "OnDelete") }}
      {{- fail (printf "%s is not ready, and a rollout would stop a second voter: wait for it; or, if this upgrade repairs it, add --set updateStrategy=OnDelete (and --server-side=false if Helm 4 reports that rollingUpdate is invalid), delete that pod, and upgrade with updateStrategy=RollingUpdate once it is ready" $overtaken) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
