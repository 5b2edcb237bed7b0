{{- include "common.init" . }}
{{- $names := include "kvstore.possibleNames" . | fromJson }}
{{ include "common.serviceAccount" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "common.metadata" (dict "root" . "name" "kvstore" "app" "kvstore") | nindent 2 }}
rules:
  # A Lease names each shard's primary. `create` can't be limited to names.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ .Installation }}-leader]
    verbs: [get, list, watch, update]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames:
      {{- range untilStep 1 32 1 }}
      - {{ $.Installation }}-leader-{{ . }}
      {{- end }}
    verbs: [get, list, watch, update]
  # The first member fills in the secret that they share.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ .Installation }}-members]
    verbs: [get, update]
  # Members find each other.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
  # A member with an empty disk founds no new store while another's volume may hold the data.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list]
  # The default of MIN_IN_SYNC follows the number of replicas.
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: {{ toJson $names.statefulSets }}
    verbs: [get]
  # Each labels its own pod. Whoever may patch a pod may change its image, so the application's must not be among these.
  - apiGroups: [""]
    resources: [pods]
    resourceNames: {{ toJson $names.pods }}
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "common.metadata" (dict "root" . "name" "kvstore" "app" "kvstore") | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Installation }} }
subjects:
  - kind: ServiceAccount
    name: {{ include "common.serviceAccountName" . }}
    namespace: {{ quote .Release.Namespace }}
