{{- include "common.init" . }}
{{ include "common.witness" (dict "root" . "account" (include "common.serviceAccountName" .)) }}
