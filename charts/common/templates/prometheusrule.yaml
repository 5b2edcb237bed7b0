{{- /* files/alerts.yaml judges all installations. Each rule is narrowed to this one, so that no alert fires twice. */}}
{{- include "common.init" . }}
{{- $values := .Values.metrics.prometheusRule }}
{{- if $values.enabled }}
{{- $label := ternary "" .Installation (eq .Installation .System) }}
{{- $own := printf `label_replace(label_replace(vector(1), "namespace", %q, "", ""), "installation", %q, "", "")` .Release.Namespace $label }}
{{- $unknown := $values.disabled | default list }}
{{- $groups := (.Files.Get "files/alerts.yaml" | fromYaml).groups }}
{{- range $group := $groups }}
  {{- $rules := list }}
  {{- range .rules }}
    {{- $expr := printf "(\n%s\n) and on (namespace, installation) %s" (trim .expr) $own }}
    {{- /* This object goes with an uninstall. So while it exists, the members' metric must too. */}}
    {{- if eq (get .labels "reason") "absent" }}
      {{- $expr = printf "absent(%s{namespace=%q, installation=%q})" (regexFind `\w+$` (trim .expr)) $.Release.Namespace $label }}
    {{- end }}
    {{- $labels := merge (include "common.strings" $values.alertLabels | fromYaml) .labels }}
    {{- $isUnwanted := and (hasSuffix "NoBackups" .alert) (not $.Values.backup.url) }}
    {{- if not (or $isUnwanted (has .alert $values.disabled)) }}
      {{- $rules = append $rules (merge (dict "expr" $expr "labels" $labels) .) }}
    {{- end }}
    {{- $unknown = without $unknown .alert }}
  {{- end }}
  {{- $_ := set $group "rules" $rules }}
{{- end }}
{{- with $unknown }}{{ fail (printf "metrics.prometheusRule.disabled: %s has no alert %s." $.System (join ", " .)) }}{{ end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "common.metadata" (dict "root" . "name" .System "labels" $values.labels) | nindent 2 }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
