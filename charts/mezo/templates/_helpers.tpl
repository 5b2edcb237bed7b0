{{/*
(list $ INDEX): one validator's values, as JSON. The chart 0.1.0 had values for each validator. They override the defaults,
but not what is given under `validator`, since --reuse-values passes that chart's defaults as if they were given.
*/}}
{{- define "mezo.validatorValues" -}}
{{- $root := first . }}
{{- $name := print "mezo-node-" (last .) }}
{{- $values := ($root.Files.Get "files/defaults.yaml" | fromYaml).validator }}
{{- $given := deepCopy $root.Values.validator }}
{{- include "common.subtract" (list $given $values) }}
{{- $workload := dig "workloads" $name dict $root.Values }}
{{- $former := set (pick $workload "resources" "affinity") "service" (dig "services" $name dict $root.Values) }}
{{- with dig "storage" "mezo-node-data" "" $workload }}{{ $_ := set $former "persistence" (dict "size" .) }}{{ end }}
{{- $_ := set $former "replicaCount" (dig "replicas" 1 $workload) }}
{{- range list $former $given (dig "validatorOverrides" (print "node-" (last .)) dict $root.Values) }}
  {{- include "common.overlay" (list $values .) }}
{{- end }}
{{- toJson $values }}
{{- end }}

{{/* Not empty if each validator reads deposits from a sidecar of its own. */}}
{{- define "mezo.hasOwnSidecars" -}}
{{- if dig "perValidator" (not .Values.ethereum.enabled) .Values.sidecar }}true{{ end }}
{{- end }}
