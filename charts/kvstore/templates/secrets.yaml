{{- include "common.init" . }}
{{- $passwords := dict "password" .Values.auth.password "sentinel-password" .Values.auth.sentinelPassword }}
{{ include "common.secret" (dict "root" . "name" "kvstore-members" "app" "kvstore" "isDeclared" true) }}
---
{{ include "common.secret" (dict "root" . "name" "kvstore-auth" "values" $passwords) }}
