{{- include "common.init" . }}
{{ include "common.secret" (dict "root" . "name" "whitewater-members" "app" "whitewater" "isDeclared" true) }}
---
{{ include "common.secret" (dict "root" . "name" "whitewater-auth" "values" (dict "password" .Values.auth.rootPassword)) }}
