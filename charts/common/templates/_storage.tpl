{{/* (dict root size [storageClass] [accessModes]): a claim's spec. */}}
{{- define "common.claimSpec" -}}
{{- $values := .root.Values -}}
accessModes: {{ .accessModes | default (list "ReadWriteOnce") | toJson }}
{{- with .storageClass | default $values.persistence.storageClass | default $values.global.defaultStorageClass }}
storageClassName: {{ ternary "" . (eq . "-") | quote }}
{{- end }}
resources:
  requests:
    storage: {{ include "common.text" .size | quote }}
{{- end }}

{{/*
(dict root claim app command repository): a Job that only mounts a claim. Most storage classes bind a claim when its
first pod is scheduled, and `helm --wait` waits for that. A hook would come too late, since Helm runs it after waiting.
*/}}
{{- define "common.bindJob" -}}
{{- $found := lookup "v1" "PersistentVolumeClaim" .root.Release.Namespace (include "common.name" (list .root .claim)) }}
{{- if ne (dig "status" "phase" "" $found) "Bound" }}
{{- $pod := include "common.bindPod" . }}
{{- /* A Job's pod can't change, so another pod needs another name. */ -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "common.metadata" (dict "root" .root "name" (printf "%s-bind-%.8s" .root.System (sha256sum $pod)) "app" .app) | nindent 2 }}
spec:
  template:
    {{- $pod | nindent 4 }}
{{- end }}
{{- end }}

{{- define "common.bindPod" -}}
metadata:
  {{- include "common.podMetadata" . | nindent 2 }}
spec:
  restartPolicy: OnFailure
  automountServiceAccountToken: false
  {{- include "common.podSpec" . | nindent 2 }}
  containers:
    - name: bind
      {{- include "common.container" . | nindent 6 }}
      args: [--version]
      env:
        {{- include "common.env" .root | nindent 8 }}
      resources:
        {{- include "common.smallResources" .root | nindent 8 }}
      volumeMounts:
        - { name: claim, mountPath: /claim }
  volumes:
    - name: claim
      persistentVolumeClaim:
        claimName: {{ include "common.name" (list .root .claim) }}
{{- end }}

{{/*
(dict root name [app] [values] [isDeclared]): a Secret. It may be the only key to volumes, which outlive the release. So
only given values are written, nothing random is rendered, a Secret that the user has created is left alone, and Helm
deletes none. With `isDeclared`, it is also created empty, for the members to fill in.
*/}}
{{- define "common.secret" -}}
{{- $root := .root }}
{{- $given := dict }}
{{- range list (get ($root.Values.secrets | default dict) .name) .values }}
  {{- range $key, $value := . | default dict }}
    {{- with include "common.text" $value }}{{ $_ := set $given $key . }}{{ end }}
  {{- end }}
{{- end }}
{{- $found := lookup "v1" "Secret" $root.Release.Namespace (include "common.name" (list $root .name)) }}
{{- if or $given (include "common.owns" (list $root $found)) (and .isDeclared (not $found)) -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "common.metadata" (dict "root" $root "name" .name "app" .app "keep" true) | nindent 2 }}
type: Opaque
{{- /* Not `data`, from which an upgrade that lacks the value would remove it. */}}
{{- with $given }}
stringData: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}
