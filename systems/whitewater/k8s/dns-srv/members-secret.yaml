# Members recognize each other by this Secret. The first pod fills in a random `secret`. Applying this file again does
# not change it. docs/operate/security.md says how to change it yourself.
apiVersion: v1
kind: Secret
metadata:
  name: whitewater-members
  namespace: default
  labels:
    app: whitewater
type: Opaque
---
# Members read that Secret. The first one fills it in.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: whitewater-members
  namespace: default
rules:
  - apiGroups: [""]
    resources: ["secrets"]
    resourceNames: ["whitewater-members"]
    verbs: ["get", "update"]
  # A member that is scaled away leaves the cluster before it stops, so that the others keep their majority.
  - apiGroups: ["apps"]
    resources: ["statefulsets"]
    resourceNames: ["whitewater"]
    verbs: ["get", "list", "watch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: whitewater-members
  namespace: default
subjects:
  - kind: ServiceAccount
    name: whitewater
    namespace: default
roleRef:
  kind: Role
  name: whitewater-members
  apiGroup: rbac.authorization.k8s.io
