{{- include "common.init" . }}
{{ include "common.disruptionBudget" . }}
