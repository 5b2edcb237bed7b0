{{- define "kvstore.container" -}}
{{- include "common.container" (dict "root" . "command" "kvstore" "repository" "coracle/kvstore") }}
{{- end }}

{{/* The StatefulSets and the settings of the shards, as JSON. SHARDS and MEMBERS_PER_SHARD in `config` are former values. */}}
{{- define "kvstore.plan" -}}
{{- $sharding := .Values.sharding }}
{{- $config := .Values.config }}
{{- $isFormer := not (empty $config.SHARDS) }}
{{- include "kvstore.shards.plan" (dict
  "root" .
  "name" .Installation
  "replicas" .Values.replicaCount
  "shards" ($sharding.shards | default $config.SHARDS)
  "members" ($sharding.membersPerShard | default $config.MEMBERS_PER_SHARD | default (ternary "" .Values.replicaCount (or $isFormer (not $sharding.shards))))
  "statefulSetPerShard" $sharding.statefulSetPerShard
  "isReleasedValue" $isFormer) }}
{{- end }}

{{/*
For Roles, as JSON: the names that the store's StatefulSets and pods can have, with 32 shards of 9 members. `coracle scale`
adds pods that no values name, and a rollback leaves some until their slots have moved.
*/}}
{{- define "kvstore.possibleNames" -}}
{{- $sets := list .Installation }}
{{- $pods := include "common.numberedNames" (list .Installation 288) }}
{{- range untilStep 1 32 1 }}
  {{- $sets = append $sets (printf "%s-shard-%d" $.Installation .) }}
  {{- $pods = print $pods (include "common.numberedNames" (list (last $sets) 9)) }}
{{- end }}
{{- toJson (dict "statefulSets" $sets "pods" (fromYamlArray $pods)) }}
{{- end }}

{{/* Refuses values with which no write would succeed, at once or after a restart. */}}
{{- define "kvstore.checkSize" -}}
{{- $plan := include "kvstore.plan" . | fromJson }}
{{- $members := int ($plan.config.MEMBERS_PER_SHARD | default .Values.replicaCount) }}
{{- if and $members (gt (int .Values.config.MIN_IN_SYNC) $members) }}
  {{- fail (printf "config.MIN_IN_SYNC is more than the %d members, so no write would succeed. Lower it first." $members) }}
{{- end }}
{{- if and $plan.config.SHARDS (not .Values.persistence.enabled) }}
  {{- fail "Shards need persistence.enabled: a shard that starts empty would have lost its hash slots too." }}
{{- end }}
{{- end }}

{{/* The settings that a member reads only at its start. */}}
{{- define "kvstore.startSettings" -}}
{{- $settings := dict }}
{{- if include "common.authSecret" . }}{{ $_ := set $settings "PASSWORD_REQUIRED" true }}{{ end }}
{{- if .Values.tls.enabled }}{{ $_ := set $settings "TLS_REQUIRED" true }}{{ end }}
{{- if .Values.tls.requireClientCertificate }}{{ $_ := set $settings "TLS_AUTH_CLIENTS" "yes" }}{{ end }}
{{- if .Values.startFromBackup.enabled }}{{ $_ := set $settings "START_FROM_BACKUP" true }}{{ end }}
{{- if .Values.standby.url }}{{ $_ := set $settings "STANDBY" true }}{{ end }}
{{- if not .Values.persistence.enabled }}{{ $_ := set $settings "EPHEMERAL_DATA" true }}{{ end }}
{{- if .Values.externalAccess.enabled }}{{ $_ := set $settings "EXTERNAL_SERVICES" (print "coracle.dev/external-access=" .Installation) }}{{ end }}
{{- with .Values.clusterDomain }}{{ $_ := set $settings "CLUSTER_DOMAIN" . }}{{ end }}
{{- include "common.overlay" (list $settings .Values.config) }}
{{- include "common.strings" (omit $settings "MASTER_ORDINAL" "SHARDS" "MEMBERS_PER_SHARD" "STATEFULSET_PER_SHARD") }}
{{- end }}

{{/*
A Secret or key that the values name is not optional, so no pod starts without it. Otherwise FULLNAME-auth and
FULLNAME-tls apply once somebody creates them, as with the plain manifests.
*/}}
{{- define "kvstore.authVolume" -}}
{{- $auth := .Values.auth -}}
- name: auth
  secret:
    secretName: {{ $auth.existingSecret | default (print .Installation "-auth") | quote }}
    optional: {{ empty (include "common.authSecret" .) }}
    {{- if $auth.existingSecret }}
    items:
      - { key: {{ quote $auth.existingSecretPasswordKey }}, path: password }
      {{- with $auth.existingSecretSentinelPasswordKey }}
      - { key: {{ quote . }}, path: sentinel-password }
      {{- end }}
    {{- end }}
{{- end }}

{{- define "kvstore.tlsVolume" -}}
- name: tls
  secret:
    secretName: {{ .Values.tls.existingSecret | default (print .Installation "-tls") | quote }}
    optional: {{ not .Values.tls.enabled }}
    {{- if .Values.tls.enabled }}
    items:
      {{- include "common.tlsItems" . | nindent 6 }}
    {{- end }}
{{- end }}

{{/* What the command `kvstore` needs to log in. */}}
{{- define "kvstore.clientEnv" -}}
{{- $auth := .Values.auth -}}
- name: KVSTORE_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ $auth.existingSecret | default (print .Installation "-auth") | quote }}
      key: {{ ternary "password" $auth.existingSecretPasswordKey (empty $auth.existingSecret) | quote }}
      optional: {{ empty (include "common.authSecret" .) }}
- { name: KVSTORE_TLS_DIR, value: /tls }
{{- end }}

{{/*
The default type of FULLNAME-master. `helm --wait` never ends for a load balancer that no cloud provides, but the chart
0.1.0 made one, which clients may use. Without `lookup`, only the name tells of that chart.
*/}}
{{- define "kvstore.defaultServiceType" -}}
{{- $found := lookup "v1" "Service" .Release.Namespace "kvstore-master" }}
{{- $hasBalancer := or (not .HasCluster) (eq (dig "spec" "type" "" $found) "LoadBalancer") }}
{{- ternary "LoadBalancer" "ClusterIP" (and (eq .Installation .System) $hasBalancer) }}
{{- end }}

{{/*
Without a password the server refuses public addresses, which it sees only with Local. But then a node port works only
at the primary's node. So it is Cluster once all pods have a password, whether from the values or from FULLNAME-auth.
*/}}
{{- define "kvstore.defaultTrafficPolicy" -}}
{{- $ownSecret := lookup "v1" "Secret" .Release.Namespace (print .Installation "-auth") }}
{{- $stored := dig "data" "password" "" $ownSecret | b64dec | trim }}
{{- $former := get (get (.Values.secrets | default dict) "kvstore-auth" | default dict) "password" }}
{{- $isClosed := or (include "common.authSecret" .) $former $stored }}
{{- if and $isClosed (not $stored) }}
  {{- /* Running pods stay open until they are replaced, which a missing Secret holds up for good. */}}
  {{- range (lookup "v1" "Pod" .Release.Namespace "").items }}
    {{- if eq (dig "metadata" "labels" "app" "" .) $.Installation }}
      {{- range .spec.volumes }}
        {{- if and (eq .name "auth") (dig "secret" "optional" false .) }}{{ $isClosed = false }}{{ end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- ternary "Local" "Cluster" (not $isClosed) }}
{{- end }}

{{/* The Leases that an earlier installation has left, if its volumes are gone. Members would wait for that data. */}}
{{- define "kvstore.orphanedLeases" -}}
{{- if and .Release.IsInstall .Values.persistence.enabled }}
  {{- $leases := list }}
  {{- range (lookup "coordination.k8s.io/v1" "Lease" .Release.Namespace "").items }}
    {{- if regexMatch (printf "^%s-leader(-[0-9]+)?$" $.Installation) .metadata.name }}{{ $leases = append $leases .metadata.name }}{{ end }}
  {{- end }}
  {{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
    {{- if and (regexMatch (printf "^data-%s(-shard-[0-9]+)?-[0-9]+$" $.Installation) .metadata.name) (not .metadata.deletionTimestamp) }}
      {{- $leases = list }}
    {{- end }}
  {{- end }}
  {{- with $leases -}}
An earlier {{ $.Installation }} has left its Leases, but no volumes. No member leads while a Lease names data that it lacks. To give that data up:
  kubectl delete lease -n {{ $.Release.Namespace }} {{ join " " . }}
  {{- end }}
{{- end }}
{{- end }}
