{{- include "common.init" . }}
{{- /* Logs in through the Service, and reads an empty range of keys from each shard. A standby would refuse that. */}}
{{- $check := ternary (list "readrange" "coracle:test" "coracle:test") (list "status") (empty .Values.standby.url) }}
{{ include "common.test" (dict "root" . "command" "kvstore" "repository" "coracle/kvstore"
  "args" (concat (list "--host" (print .Installation "-master") "--port" (toString .Values.service.port)) $check)
  "env" (include "kvstore.clientEnv" .)
  "volumeMounts" "- { name: tls, mountPath: /tls, readOnly: true }"
  "volumes" (include "kvstore.tlsVolume" .)) }}
