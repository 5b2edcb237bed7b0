{{/* Helm's usual full name. But the charts 0.1.0 named everything after the system, and such a release keeps that. */}}
{{- define "common.fullname" -}}
{{- $chart := .Values.nameOverride | default .Chart.Name }}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name $chart) (contains $chart .Release.Name) }}
{{- range .Former.objects }}
  {{- $found := lookup .apiVersion .kind $.Release.Namespace .name }}
  {{- if include "common.owns" (list $ $found) }}
    {{- $name = dig "metadata" "labels" "coracle.dev/installation" $.System $found }}
  {{- end }}
{{- end }}
{{- .Values.fullnameOverride | default $name }}
{{- end }}

{{/* (list $ OBJECT): not empty if this release made the object, and not under another alias of the chart. */}}
{{- define "common.owns" -}}
{{- $root := first . }}
{{- $annotations := dig "metadata" "annotations" dict (last .) }}
{{- $chart := get $annotations "coracle.dev/chart" | default $root.Chart.Name }}
{{- if and (eq (get $annotations "meta.helm.sh/release-name") $root.Release.Name) (eq $chart $root.Chart.Name) }}true{{ end }}
{{- end }}

{{/* Refuses a name that is invalid, that another subchart has, or that would leave the release's data behind. */}}
{{- define "common.checkFullname" -}}
{{- $name := .Installation }}
{{- if or (not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name)) (ne (toYaml $name) $name) }}
  {{- fail (printf "%q can't name Services. Set fullnameOverride to a name of small letters, digits and dashes that begins with a letter, and is no keyword of YAML." $name) }}
{{- end }}
{{- $twoSteps := "To add a second subchart to a release of the chart 0.1.0, upgrade it first with the one that it has." }}
{{- /* .Release is the only map that subcharts share. */}}
{{- $key := printf "coracle.dev/%s" $name }}
{{- with get .Release $key }}
  {{- fail (printf "The subcharts %s and %s would both be named %s. Give each its own fullnameOverride. %s" . $.Chart.Name $name $twoSteps) }}
{{- end }}
{{- $_ := set .Release $key .Chart.Name }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
  {{- $isFormer := has (dict "apiVersion" "apps/v1" "kind" "StatefulSet" "name" .metadata.name) ($.Former.objects | default list) }}
  {{- $present := dig "labels" "coracle.dev/installation" (ternary $.System $name $isFormer) .metadata }}
  {{- if and (ne $present $name) (include "common.owns" (list $ .)) }}
    {{- fail (printf "This release's %s is named %s. As %s it would start without its data, so nothing was changed. Set fullnameOverride to %s. %s" $.System $present $name $present (ternary $twoSteps "" $isFormer)) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* (list $ NAME): what the plain manifests call NAME. In "cache", kvstore-leader is cache-leader, and backup-pvc is cache-backup-pvc. */}}
{{- define "common.name" -}}
{{- $root := first . }}
{{- $name := last . }}
{{- if eq $root.Installation $root.System }}
  {{- $name }}
{{- else if hasPrefix (print $root.System "-") (print $name "-") }}
  {{- $root.Installation }}{{ trimPrefix $root.System $name }}
{{- else }}
  {{- $root.Installation }}-{{ $name }}
{{- end }}
{{- end }}

{{/* (dict root [app] [labels]): never for selectors or claim templates, which can't change. */}}
{{- define "common.labels" -}}
{{- $root := .root }}
{{- $fixed := dict "coracle.dev/system" $root.System "coracle.dev/installation" $root.Installation "app.kubernetes.io/managed-by" $root.Release.Service }}
{{- with .app }}{{ $_ := set $fixed "app" (include "common.name" (list $root .)) }}{{ end }}
{{- $usual := dict
  "app.kubernetes.io/name" ($root.Values.nameOverride | default $root.Chart.Name)
  "app.kubernetes.io/instance" $root.Release.Name
  "app.kubernetes.io/version" (replace "+" "_" $root.Chart.AppVersion) }}
{{- include "common.strings" (merge $fixed (.labels | default dict) ($root.Values.commonLabels | default dict) $usual) }}
{{- end }}

{{/*
(dict root name [app] [labels] [annotations] [keep] [maxLength]): an object's metadata. `name` and `app` are those of the
plain manifests. With `keep`, the object outlives the release.
*/}}
{{- define "common.metadata" -}}
{{- $root := .root }}
{{- $name := include "common.name" (list $root .name) }}
{{- $maxLength := .maxLength | default 63 }}
{{- if gt (len $name) $maxLength }}
  {{- fail (printf "The name %s is longer than the %d characters that Kubernetes allows. Set a shorter fullnameOverride." $name $maxLength) }}
{{- end }}
{{- $labels := merge (dict "helm.sh/chart" (printf "%s-%s" $root.System $root.Chart.Version | replace "+" "_")) (.labels | default dict) }}
{{- $annotations := merge (dict "coracle.dev/chart" $root.Chart.Name) (.annotations | default dict) ($root.Values.commonAnnotations | default dict) }}
{{- if .keep }}
  {{- $_ := merge $annotations (dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false,Delete=false") }}
{{- end -}}
name: {{ $name }}
namespace: {{ quote $root.Release.Namespace }}
labels:
  {{- include "common.labels" (dict "root" $root "app" .app "labels" $labels) | nindent 2 }}
annotations:
  {{- include "common.strings" $annotations | nindent 2 }}
{{- end }}

{{/* A comment for whoever reviews a rendering that could not look for an installation of the chart 0.1.0. */}}
{{- define "common.renamingNote" -}}
{{- if not (or .HasCluster .Values.fullnameOverride (eq .Installation .System)) -}}
# If the chart 0.1.0 made this release, set fullnameOverride: {{ .System }}. As {{ .Installation }}, it starts empty beside its old volumes.
{{- end }}
{{- end }}
