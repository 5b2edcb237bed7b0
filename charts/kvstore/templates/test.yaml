{{- include "common.init" . }}
{{- /* Logs in through the Service, and reads an empty range of keys from each shard. */}}
{{ include "common.test" (dict "root" . "command" "kvstore" "repository" "coracle/kvstore"
  "args" (list "--host" (print .Installation "-master") "--port" (toString .Values.service.port) "readrange" "coracle:test" "coracle:test")
  "env" (include "kvstore.clientEnv" .)
  "volumeMounts" "- { name: tls, mountPath: /tls, readOnly: true }"
  "volumes" (include "kvstore.tlsVolume" .)) }}
