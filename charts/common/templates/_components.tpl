{{/*
For charts with several workloads. (dict root values app command repository [selector] [labels] [annotations]) is a
component, which the helpers here and in _pods.tpl take. This one comes first. It gives the component a root of its own,
in which its `values` are merged over the chart's, and its lists are appended. `selector` has the labels besides `app`.
*/}}
{{- define "common.component" -}}
{{- $values := deepCopy (omit .root.Values "config") }}
{{- $own := deepCopy .values }}
{{- range $key, $list := $own }}
  {{- if kindIs "slice" $list }}{{ $_ := set $own $key (concat (get $values $key | default list) $list) }}{{ end }}
{{- end }}
{{- include "common.overlay" (list $values $own) }}
{{- $_ := set . "root" (set (omit .root) "Values" $values) }}
{{- $_ = set . "labels" (merge dict (.labels | default dict) (.selector | default dict)) }}
{{- $_ = set . "selector" (merge (dict "app" (include "common.name" (list .root .app))) (.selector | default dict)) }}
{{- end }}

{{/* common.podSpec, and how a component's pods are spread. */}}
{{- define "common.componentPodSpec" -}}
{{- $values := .root.Values }}
{{- include "common.podSpec" . }}
{{- $peers := dict "labelSelector" (dict "matchLabels" .selector) }}
{{- $term := merge (dict "topologyKey" "kubernetes.io/hostname") $peers }}
{{- $presets := dict
  "soft" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term)))
  "hard" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term)) }}
{{- $affinity := deepCopy ($values.affinity | default dict) }}
{{- with get $presets ($values.podAntiAffinityPreset | default "") }}
  {{- $_ := set $affinity "podAntiAffinity" ($affinity.podAntiAffinity | default .) }}
{{- end }}
{{- with $affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $values.topologySpreadConstraints }}
topologySpreadConstraints:
  {{- range . }}
  - {{ ternary . (merge (deepCopy .) $peers) (hasKey . "labelSelector") | toJson }}
  {{- end }}
{{- end }}
{{- end }}

{{/* common.container, and the resources of a component's main container. */}}
{{- define "common.mainContainer" -}}
{{- include "common.container" . }}
resources:
  {{- .values.resources | default dict | toYaml | nindent 2 }}
{{- end }}

{{/* The same for an init container. */}}
{{- define "common.initContainer" -}}
{{- include "common.container" . }}
resources:
  {{- include "common.smallResources" .root | nindent 2 }}
{{- end }}

{{/*
(list COMPONENT [DEFAULTS]): its variables. extraEnvVars override its `config`, and that overrides the map DEFAULTS. No name
comes twice, which server-side apply would refuse.
*/}}
{{- define "common.componentEnv" -}}
{{- $root := (first .).root }}
{{- $settings := rest . | first | default dict | deepCopy }}
{{- include "common.overlay" (list $settings ($root.Values.config | default dict)) }}
{{- range $root.Values.extraEnvVars }}{{ $_ := unset $settings .name }}{{ end }}
{{- include "common.env" $root }}
{{- range $name, $value := $settings }}
- { name: {{ toJson $name }}, value: {{ include "common.text" $value | replace "$" "$$" | toJson }} }
{{- end }}
{{ include "common.extraEnv" $root }}
{{- end }}

{{/* (list NAME...): variables that tell a pod who it is. */}}
{{- define "common.identityEnv" -}}
{{- $fields := dict "POD_NAME" "metadata.name" "POD_NAMESPACE" "metadata.namespace" "POD_UID" "metadata.uid" "POD_IP" "status.podIP" }}
{{- range . }}
- name: {{ . }}
  valueFrom:
    fieldRef: { fieldPath: {{ get $fields . }} }
{{- end }}
{{- end }}

{{/* (list COMPONENT FIELD VALUE): a list that has only the user's items, or nothing. */}}
{{- define "common.extraField" -}}
{{- with get (first .).root.Values (last .) }}{{ dict (index $ 1) . | toYaml }}{{ end }}
{{- end }}

{{/* (list COMPONENT NAME): a drain takes one of its pods at a time. */}}
{{- define "common.componentBudget" -}}
{{- $component := first . }}
{{- if $component.root.Values.podDisruptionBudget.enabled -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "common.metadata" (dict "root" $component.root "name" (last .) "app" $component.app) | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ toJson $component.selector }}
{{- end }}
{{- end }}

{{/*
(list $ NAME VALUES): common.serviceSpec for a Service that is a LoadBalancer in the manifests. Without a type, one that
exists stays as it is. A new one is private, also because `helm --wait` would wait for a balancer that may never come.
*/}}
{{- define "common.publicServiceSpec" -}}
{{- $root := first . }}
{{- $found := lookup "v1" "Service" $root.Release.Namespace (include "common.name" (initial .)) }}
{{- $mayBeFormer := and (eq $root.Installation $root.System) (not $root.HasCluster) }}
{{- $type := (last .).type | default (dig "spec" "type" (ternary "LoadBalancer" "ClusterIP" $mayBeFormer) $found) }}
{{- include "common.serviceSpec" (set (last .) "type" $type) }}
{{- end }}

{{/*
(dict root command repository args rules): a Job that creates keys, which templates must not: they would differ each time.
It is no hook, so that it also runs under `kubectl apply`, and before `helm --wait` ends.
*/}}
{{- define "common.setupJob" -}}
{{- $app := print .root.System "-setup" }}
{{- $name := include "common.name" (list .root $app) }}
{{- $metadata := dict "root" .root "name" $app "app" $app }}
{{- /* A mesh's sidecar would keep it from ending. */}}
{{- $podMetadata := include "common.podMetadata" (dict "root" .root "app" $app "labels" (dict "sidecar.istio.io/inject" "false")) }}
{{- $pod := include "common.taskPod" (set . "account" $name) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
rules:
  {{- .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .root.Release.Namespace }} }
{{- if .root.Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
spec:
  podSelector:
    matchLabels: { app: {{ $name }} }
  policyTypes: [Ingress, Egress]
  egress:
    {{- include "common.dnsEgress" .root | nindent 4 }}
    {{- include "common.apiEgress" .root | nindent 4 }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job's pod can't change, so another pod needs another name. */}}
  {{- include "common.metadata" (set $metadata "name" (printf "%s-%.8s" $app (print $podMetadata $pod | sha256sum))) | nindent 2 }}
spec:
  template:
    metadata:
      {{- $podMetadata | nindent 6 }}
    spec:
      {{- $pod | nindent 6 }}
{{- end }}

{{/* (dict root command repository script args): as common.test, with a module of JavaScript. */}}
{{- define "common.scriptTest" -}}
{{- if .root.HasCluster }}
{{- $app := print .root.System "-test" -}}
apiVersion: v1
kind: Pod
metadata:
  {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
  {{- include "common.metadata" (dict "root" .root "name" $app "app" $app "labels" .root.Values.podLabels "annotations" (merge $hook (.root.Values.podAnnotations | default dict))) | nindent 2 }}
spec:
  activeDeadlineSeconds: 120
  {{- include "common.taskPod" . | nindent 2 }}
{{- if .root.Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "common.metadata" (dict "root" .root "name" $app "app" $app) | nindent 2 }}
spec:
  podSelector:
    matchLabels: { app: {{ .root.Installation }}-test }
  policyTypes: [Egress]
  egress:
    - to:
        - podSelector:
            matchLabels: { coracle.dev/installation: {{ .root.Installation }} }
    {{- include "common.dnsEgress" .root | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "common.taskPod" -}}
restartPolicy: OnFailure
{{- with .account }}
serviceAccountName: {{ . }}
{{- else }}
automountServiceAccountToken: false
{{- end }}
{{ include "common.podSpec" . }}
containers:
  - name: task
    {{- include "common.container" . | nindent 4 }}
    {{- with .script }}
    command: [node, --input-type=module, -e, {{ toJson . }}]
    {{- end }}
    args: {{ toJson .args }}
    env:
      {{- include "common.env" .root | nindent 6 }}
    resources:
      {{- include "common.smallResources" .root | nindent 6 }}
    volumeMounts:
      - { name: tmp, mountPath: /tmp }
volumes:
  - { name: tmp, emptyDir: {} }
{{- end }}

{{/* Takes the URL of Ethereum's JSON-RPC, and fails unless the chain has a block after its genesis within a minute. */}}
{{- define "common.evmTestScript" -}}
const url = process.argv[1];
const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_blockNumber", params: [] });
const request = { method: "POST", headers: { "content-type": "application/json" }, body, signal: AbortSignal.timeout(60_000) };
for (;;) {
  const height = Number((await (await fetch(url, request)).json()).result);
  console.log(url, "is at block", height);
  if (height > 0) break;
  await new Promise((resolve) => setTimeout(resolve, 1000));
}
{{- end }}
