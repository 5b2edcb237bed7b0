{{/* `config`, over the settings that follow from other values. */}}
{{- define "whitewater.settings" -}}
{{- $settings := dict }}
{{- if include "common.authSecret" . }}{{ $_ := set $settings "ROOT_PASSWORD_FILE" "/members/root-password" }}{{ end }}
{{- if .Values.startFromBackup.enabled }}{{ $_ := set $settings "START_FROM_BACKUP" true }}{{ end }}
{{- if .Values.standby.url }}{{ $_ := set $settings "STANDBY" true }}{{ end }}
{{- with .Values.clusterDomain }}{{ $_ := set $settings "CLUSTER_DOMAIN" . }}{{ end }}
{{- if .Values.tls.enabled }}
  {{- $_ := merge $settings (dict "TLS_CERT_FILE" "/members/tls.crt" "TLS_KEY_FILE" "/members/tls.key" "TLS_CA_FILE" "/members/ca.crt") }}
{{- end }}
{{- if .Values.tls.requireClientCertificate }}
  {{- $_ := merge $settings (dict "CERT_FILE" "/members/tls.crt" "KEY_FILE" "/members/tls.key" "TRUSTED_CA_FILE" "/members/ca.crt" "CLIENT_CERT_AUTH" true) }}
{{- end }}
{{- include "common.overlay" (list $settings (.Values.config | default dict)) }}
{{- include "common.strings" $settings }}
{{- end }}

{{/* Sources of a projected volume. They are not optional, so no pod starts without a Secret or key that the values name. */}}
{{- define "whitewater.passwordSource" -}}
{{- $auth := .Values.auth }}
{{- with include "common.authSecret" . -}}
- secret:
    name: {{ quote . }}
    items:
      - { key: {{ ternary "password" $auth.existingSecretPasswordKey (empty $auth.existingSecret) | quote }}, path: root-password }
{{- end }}
{{- end }}

{{- define "whitewater.caSource" -}}
{{- if .Values.tls.enabled -}}
- secret:
    name: {{ quote .Values.tls.existingSecret }}
    items:
      - { key: {{ quote .Values.tls.caFilename }}, path: ca.crt }
{{- end }}
{{- end }}

{{/* Refuses changes that would cost the running members their majority. */}}
{{- define "whitewater.checkUpgrade" -}}
{{- $found := lookup "apps/v1" "StatefulSet" .Release.Namespace .Installation }}
{{- $running := dig "spec" "replicas" 0 $found | int }}
{{- $wanted := int .Values.replicaCount }}
{{- if and (gt $running 1) (gt $wanted 0) }}
  {{- $voters := min $running (.Values.config.MAX_VOTERS | default 5) }}
  {{- /* Since 0.3.0, members leave the cluster before their pods end. */}}
  {{- $isOlder := semverCompare "<0.3.0-0" (dig "metadata" "labels" "helm.sh/chart" "0.1.0" $found | trimPrefix "whitewater-" | replace "_" "+") }}
  {{- if and $isOlder (le (mul 2 $wanted) $voters) }}
    {{- fail (printf "%d of %d voters are no majority, so the store would stop. Nothing was changed. Upgrade first, and then lower replicaCount." $wanted $voters) }}
  {{- end }}
  {{- if ne (dig "metadata" "annotations" "coracle.dev/tls" "false" $found) (toString .Values.tls.enabled) }}
    {{- fail "Members with and without TLS can't reach each other. Nothing was changed. Change tls.enabled together with replicaCount=0, and then raise that again." }}
  {{- end }}
{{- end }}
{{- end }}
