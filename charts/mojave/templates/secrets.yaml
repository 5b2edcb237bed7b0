{{- include "common.init" . }}
{{ include "common.secret" (dict "root" $ "name" "sequencer-members" "app" "mojave-sequencer" "isDeclared" true) }}
---
{{ include "common.secret" (dict "root" $ "name" "sequencer-secrets" "app" "mojave-sequencer") }}
{{- $names := list }}
{{- $args := list "fill-secrets" }}
{{- range list
  (dict "section" "bitcoin" "name" "bitcoin-rpc" "key" "password" "isGenerated" .Values.bitcoin.enabled)
  (dict "section" "signer" "name" "mojave-signer-token" "key" "token" "isGenerated" true) }}
  {{- $values := get $.Values .section }}
  {{- if not $values.existingSecret }}
---
{{ include "common.secret" (dict "root" $ "name" .name "values" (pick $values .key) "isDeclared" .isGenerated) }}
    {{- if and .isGenerated (not (get $values .key)) }}
      {{- $names = append $names (include "common.name" (list $ .name)) }}
      {{- $args = append $args (print (last $names) "/" .key) }}
    {{- end }}
  {{- else if get $values .key }}
    {{- fail (printf "Set %s.existingSecret or %s.%s, not both." .section .section .key) }}
  {{- end }}
{{- end }}
{{- if $names }}
{{- $rule := dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" $names "verbs" (list "get" "update") }}
---
{{ include "common.setupJob" (dict "root" $ "command" "mojave-sequencer" "repository" "coracle/mojave-sequencer" "args" $args "rules" (list $rule | toYaml)) }}
{{- end }}
