{{/* Not empty if the release has a guard. Images before 0.3.0 lack its command. */}}
{{- define "common.hasGuard" -}}
{{- if and .Values.rolloutGuard.enabled (not (regexMatch "^v?0\\.[12]\\." (include "common.text" .Values.image.tag))) }}true{{ end }}
{{- end }}

{{/*
For a readiness probe. The guard asks more often than the kubelet, and with this it always knows first. So it ends a hold
before `kubectl rollout status` and `helm --wait` see all pods ready, and take the held rollout for a finished one.
*/}}
{{- define "common.guardedReadiness" -}}
{{- if include "common.hasGuard" . }}successThreshold: 2{{ end }}
{{- end }}

{{/* (list PREFIX COUNT): PREFIX-0, PREFIX-1 and so on, as a list in YAML. Roles know no patterns. */}}
{{- define "common.numberedNames" -}}
{{- range last . | int | until }}
- {{ first $ }}-{{ . }}
{{- end }}
{{- end }}

{{/* (list STATEFULSETS PODS): the rights to hold their rollouts, and to replace a pod that is down. */}}
{{- define "common.holdRules" -}}
- { apiGroups: [apps], resources: [statefulsets, statefulsets/status], verbs: [patch], resourceNames: {{ first . | toJson }} }
- { apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: {{ last . | toJson }} }
{{- end }}

{{/*
The guard's Deployment, and the hook that refuses an unsafe scale-down. Takes root, command, repository, and:
  templates         the files with StatefulSets, whose PVCs it enlarges
  settings          its variables
  replicas          by guarded StatefulSet. Without any, there is no hook
  readRules, rules  for the Roles of both, and of the guard alone, as YAML text
*/}}
{{- define "common.rolloutGuard" -}}
{{- $root := .root }}
{{- range .templates }}{{ $_ := include (print $root.Template.BasePath "/" .) $root }}{{ end }}
{{- if include "common.hasGuard" $root }}
{{- $app := print $root.System "-guard" }}
{{- $settings := deepCopy .settings }}
{{- $sizes := list }}
{{- $claims := list }}
{{- range $name, $claim := $root.GrownClaims }}
  {{- $sizes = append $sizes (print $name "=" $claim.size) }}
  {{- $claims = concat $claims (include "common.numberedNames" (list $name $claim.count) | fromYamlArray) }}
{{- end }}
{{- with $sizes }}{{ $_ := set $settings "VOLUME_SIZES" (join "," .) }}{{ end }}
{{- $guard := merge (dict "app" $app "claims" $claims) (omit . "root" "settings") }}
{{- $_ := set (set $guard "root" $root) "settings" $settings -}}
{{ include "common.guardAccess" $guard }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "common.metadata" (dict "root" $root "name" $app "app" $app) | nindent 2 }}
spec:
  {{- $count := 1 }}
  {{- range .replicas }}{{ if gt (int .) 1 }}{{ $count = 2 }}{{ end }}{{ end }}
  # Where holds come and go, two: a node that takes a member down often has a guard too.
  replicas: {{ $count }}
  # With a bad image, the former guard stays.
  minReadySeconds: 5
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels:
      app: {{ $root.Installation }}-guard
  template:
    {{- include "common.guardPod" $guard | nindent 4 }}
{{- if .replicas }}
{{- include "common.checkFirstRollout" . }}
---
{{ include "common.scaleDownCheck" . }}
{{- end }}
{{- end }}
{{- end }}

{{/* The upgrade that brings the guard has deleted the last pod before the guard runs. */}}
{{- define "common.checkFirstRollout" -}}
{{- $root := .root }}
{{- $namespace := $root.Release.Namespace }}
{{- if not (or $root.Values.updateStrategy (lookup "apps/v1" "Deployment" $namespace (print $root.Installation "-guard"))) }}
  {{- range $name, $wanted := .replicas }}
    {{- $found := lookup "apps/v1" "StatefulSet" $namespace $name }}
    {{- $replicas := dig "spec" "replicas" 0 $found | int }}
    {{- $ready := dig "status" "readyReplicas" 0 $found | int }}
    {{- if and $wanted (lt $ready $replicas) (eq $ready (div $replicas 2 | add1)) }}
      {{- range dig "status" "conditions" list (lookup "v1" "Pod" $namespace (printf "%s-%d" $name (sub $replicas 1))) }}
        {{- if and (eq .type "Ready") (eq .status "True") (not (dig "spec" "updateStrategy" "rollingUpdate" "partition" 0 $found)) }}
          {{- fail (printf "Only %d of %d pods of %s are ready, and this upgrade would take another away. Nothing was changed. Bring them back first, or hold the rollout until the new guard takes over: kubectl patch statefulset %s -n %s -p '{\"spec\":{\"updateStrategy\":{\"rollingUpdate\":{\"partition\":1000000}}}}'" $ready $replicas $name $name $namespace) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
A rollback renders nothing, and Argo CD can't look anything up, so both always run the hook. An upgrade by Helm waits for
it only if it removes pods. To kubectl it is an ordinary Job, which changes nothing.
*/}}
{{- define "common.scaleDownCheck" -}}
{{- $root := .root }}
{{- $app := print $root.System "-check" }}
{{- $mayShrink := not $root.HasCluster }}
{{- $wanted := list }}
{{- range $name, $count := .replicas }}
  {{- $wanted = append $wanted (printf "%s=%d" $name (int $count)) }}
  {{- $found := lookup "apps/v1" "StatefulSet" $root.Release.Namespace $name }}
  {{- $isStop := and (not $count) (not $.settings.VALIDATORS) }}
  {{- if and (gt (dig "spec" "replicas" 0 $found | int) (int $count)) (not $isStop) }}{{ $mayShrink = true }}{{ end }}
{{- end }}
{{- $hook := dict "helm.sh/hook" (ternary "pre-upgrade,pre-rollback" "pre-rollback" $mayShrink) "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $check := merge (dict "app" $app "hook" $hook "settings" (dict "CHECK_REPLICAS" (join "," $wanted))) (omit . "root" "rules") }}
{{- $pod := include "common.guardPod" (set $check "root" $root) }}
{{- $annotations := merge (dict "helm.sh/hook-weight" "1" "helm.sh/hook-output-log-policy" "hook-failed") $hook -}}
{{ include "common.guardAccess" $check }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job's pod can't change, so another pod needs another name. */}}
  {{- include "common.metadata" (dict "root" $root "name" (printf "%s-%.4s" $app (sha256sum $pod)) "app" $app "annotations" $annotations) | nindent 2 }}
spec:
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 600
  backoffLimit: 2
  podFailurePolicy:
    rules:
      - { action: FailJob, onExitCodes: { operator: In, values: [4] } }
  template:
    {{- $pod | nindent 4 }}
{{- end }}

{{- define "common.guardAccess" -}}
{{- $root := .root }}
{{- $name := include "common.name" (list $root .app) }}
{{- $metadata := include "common.metadata" (dict "root" $root "name" .app "app" .app "annotations" .hook) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $metadata | nindent 2 }}
rules:
  - { apiGroups: [""], resources: [pods], verbs: [list, watch] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list, watch] }
  {{- .readRules | default "" | nindent 2 }}
  {{- if not .hook }}
  - { apiGroups: [""], resources: [events], verbs: [create] }
  {{- .rules | default "" | nindent 2 }}
  {{- with .settings.ORDERED_STATEFULSET }}
  - { apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: {{ include "common.numberedNames" (list . 32) | fromYamlArray | toJson }} }
  {{- end }}
  {{- end }}
  {{- with .claims }}
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list] }
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [patch], resourceNames: {{ toJson . }} }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $root.Release.Namespace }} }
{{- if $root.Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- $metadata | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app: {{ $name }}
  policyTypes: [Ingress, Egress]
  egress:
    # The members' readiness probes.
    - to:
        - podSelector:
            matchLabels:
              coracle.dev/installation: {{ $root.Installation }}
    {{- include "common.dnsEgress" $root | nindent 4 }}
    {{- include "common.apiEgress" $root | nindent 4 }}
    {{- include "common.list" $root.Values.networkPolicy.extraEgress | nindent 4 }}
{{- end }}
{{- end }}

{{/*
It listens on no port. A mesh's sidecar would keep the Job from ending. Kubernetes refuses a saved copy of a pod with
matchLabelKeys, so backups leave it out.
*/}}
{{- define "common.guardPod" -}}
metadata:
  {{- include "common.podMetadata" (dict "root" .root "app" .app "labels" (dict "sidecar.istio.io/inject" "false" "velero.io/exclude-from-backup" "true")) | nindent 2 }}
spec:
  serviceAccountName: {{ include "common.name" (list .root .app) }}
  restartPolicy: {{ ternary "Always" "Never" (empty .hook) }}
  terminationGracePeriodSeconds: 5
  {{- include "common.podSpec" (dict "root" .root "tolerations" (include "common.agentTolerations" . | fromYamlArray)) | nindent 2 }}
  {{- if not .hook }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: { matchLabels: { app: {{ .root.Installation }}-guard } }
      matchLabelKeys: [pod-template-hash]
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: topology.kubernetes.io/zone
            labelSelector: { matchLabels: { app: {{ .root.Installation }}-guard } }
  {{- end }}
  containers:
    - name: guard
      {{- include "common.container" . | nindent 6 }}
      args: [rollout-guard]
      env:
        {{- range $name, $value := .settings }}
        - { name: {{ $name }}, value: {{ quote $value }} }
        {{- end }}
      resources:
        {{- toYaml .root.Values.rolloutGuard.resources | nindent 8 }}
{{- end }}
