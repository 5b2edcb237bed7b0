{{- define "blockchain.secretName" -}}
{{- .Values.auth.existingSecret | default (include "common.name" (list $ "blockchain-secrets")) | quote }}
{{- end }}

{{- define "blockchain.settings" -}}
{{- $settings := dict "WEBSERVER_NODE_CONNECT_NODES" (include "common.name" (list $ "miner-service:2001")) }}
{{- include "common.overlay" (list $settings (omit .Values.config "rate-limit-settings")) }}
{{- include "common.strings" $settings }}
{{- end }}

{{- define "blockchain.rateLimits" -}}
{{- $former := dig "rate-limit-settings" "Settings.toml" "" .Values.config }}
{{- with .Values.webserver.rateLimits | default $former }}{{ . }}{{ else -}}
[rate_limiter]
{{- if .Values.redis.enabled }}
redis_addr = "{{ include "common.name" (list $ "redis") }}:6379"
{{- end }}
ip_whitelist = []

[[rate_limiter.limiter]]
strategy = "ip"
global_bucket = { tokens_count = 120, add_tokens_every = 0.5 }
{{ end }}
{{- end }}

{{/* Completes the component of miners or webservers. Its pods restart when what they read at their start changes. */}}
{{- define "blockchain.component" -}}
{{- $auth := merge dict .root.Values.auth (dig "secrets" "blockchain-secrets" dict .root.Values) }}
{{- /* Only whether there is a passphrase. With its hash, whoever may read pods could guess it quickly. */}}
{{- $isPlain := empty (or $auth.walletPassphrase $auth.WALLET_PASSPHRASE) }}
{{- $read := list (include "blockchain.settings" .root) (omit $auth "walletPassphrase" "WALLET_PASSPHRASE") $isPlain .files }}
{{- $_ := set . "annotations" (dict "checksum/settings" (toJson $read | sha256sum)) }}
{{- $_ = set . "labels" (dict "component" (include "common.name" (list .root "blockchain-node"))) }}
{{- include "common.component" . }}
{{- end }}

{{/* An upgrade does not undo what the autoscaler has decided. */}}
{{- define "blockchain.replicas" -}}
{{- if hasKey .values "replicaCount" }}
  {{- $running := lookup "apps/v1" "StatefulSet" .root.Release.Namespace .selector.app -}}
replicas: {{ dig "spec" "replicas" .values.replicaCount (ternary $running dict .values.autoscaling.enabled) | int }}
{{- end }}
{{- end }}

{{/* The variables of miners and webservers. */}}
{{- define "blockchain.env" -}}
{{- $peers := include "common.name" (list .root "miner-headless") }}
{{- include "common.identityEnv" (list "POD_NAME" "POD_NAMESPACE" "POD_IP") }}
{{- range list "NODE_IS_MINER" "NODE_IS_WEB_SERVER" "NODE_CONNECT_NODES" }}
{{- if not (hasKey ($.values.config | default dict) .) }}
- name: {{ . }}
  valueFrom:
    configMapKeyRef: { name: {{ include "common.name" (list $.root "blockchain-config") }}, key: {{ upper $.app }}_{{ . }} }
{{- end }}
{{- end }}
- name: NODE_MINING_ADDRESS
  valueFrom:
    secretKeyRef: { name: {{ include "blockchain.secretName" .root }}, key: MINER_ADDRESS, optional: true }
{{- /* Without the user's own Secret, a node waits: it would create a wallet that is not encrypted. */}}
- name: WALLET_PASSPHRASE
  valueFrom:
    secretKeyRef: { name: {{ include "blockchain.secretName" .root }}, key: WALLET_PASSPHRASE, optional: {{ empty .root.Values.auth.existingSecret }} }
{{ include "common.componentEnv" (list . (dict "TREE_DIR" "/app/data" "WITNESS" (print .root.Installation "-witness") "SERVICE_NAME" $peers "SERVICE_PORT_NAME" "p2p")) }}
{{- end }}
