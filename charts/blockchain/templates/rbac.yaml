{{- include "common.init" . }}
# Only the init container api-keys gets the token, not the container that serves requests.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "webserver" "app" "webserver") | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "webserver" "app" "webserver") | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ include "blockchain.secretName" $ }}]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "webserver" "app" "webserver") | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "common.name" (list $ "webserver") }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "common.name" (list $ "webserver") }}, namespace: {{ quote .Release.Namespace }} }
