{{- include "common.init" . }}
{{ include "common.witness" (dict "root" .) }}
