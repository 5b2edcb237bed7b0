# The witness. Members record here how far the store has come, so that they notice when all disks are lost or old. It
# has no `data`, so applying this file again changes nothing. To start anew, delete it with the PVCs.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mezo-witness
  namespace: default
  labels:
    app: mezo
---
# The nodes mount this account's token. It gives access to that ConfigMap, and to nothing else.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mezo-witness
  namespace: default
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: mezo-witness
  namespace: default
  annotations:
    kubernetes.io/service-account.name: mezo-witness
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mezo-witness
  namespace: default
rules:
  - apiGroups: [""]
    resources: ["configmaps"]
    resourceNames: ["mezo-witness"]
    verbs: ["get", "update"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mezo-witness
  namespace: default
subjects:
  - kind: ServiceAccount
    name: mezo-witness
    namespace: default
roleRef:
  kind: Role
  name: mezo-witness
  apiGroup: rbac.authorization.k8s.io
