{{/*
The ConfigMap in which members record how far their store has come, and the right to it. It has no `data`, so an upgrade
leaves the records alone. Takes `root`, and `account` if the pods have a token already. Otherwise they get one that is
good for nothing else, in a Secret of the ConfigMap's name.
*/}}
{{- define "common.witness" -}}
{{- $root := .root }}
{{- $manifestName := print $root.System "-witness" }}
{{- $name := print $root.Installation "-witness" }}
{{- $metadata := include "common.metadata" (dict "root" $root "name" $manifestName) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "common.metadata" (dict "root" $root "name" $manifestName "app" $root.System) | nindent 2 }}
{{- if not .account }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "common.metadata" (dict "root" $root "name" $manifestName "annotations" (dict "kubernetes.io/service-account.name" $name)) | nindent 2 }}
type: kubernetes.io/service-account-token
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $metadata | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - kind: ServiceAccount
    name: {{ .account | default $name }}
    namespace: {{ quote $root.Release.Namespace }}
{{- end }}
