# The witness. Members record here how far the store has come, so that they notice when all disks are lost or old. It
# has no `data`, so applying this file again changes nothing. To start anew, delete it with the PVCs.
apiVersion: v1
kind: ConfigMap
metadata:
  name: whitewater-witness
  namespace: default
  labels:
    app: whitewater
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: whitewater-witness
  namespace: default
rules:
  - apiGroups: [""]
    resources: ["configmaps"]
    resourceNames: ["whitewater-witness"]
    verbs: ["get", "update"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: whitewater-witness
  namespace: default
subjects:
  - kind: ServiceAccount
    name: whitewater
    namespace: default
roleRef:
  kind: Role
  name: whitewater-witness
  apiGroup: rbac.authorization.k8s.io
