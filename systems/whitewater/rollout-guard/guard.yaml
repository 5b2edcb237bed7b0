# Holds a rollout while a member is down: see docs/guides/rollouts.md. `coracle up --context` applies this file. With
# kubectl, add this folder to your overlay, so that it gets the members' image.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: whitewater-guard
  namespace: default
  labels: { app: whitewater-guard }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: whitewater-guard
  namespace: default
  labels: { app: whitewater-guard }
rules:
  - { apiGroups: [""], resources: [pods], verbs: [list, watch] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list, watch] }
  - { apiGroups: [""], resources: [events], verbs: [create] }
  - apiGroups: [apps]
    resources: [statefulsets, statefulsets/status]
    verbs: [patch]
    resourceNames: [whitewater]
  - apiGroups: [""]
    resources: [pods]
    verbs: [delete]
    resourceNames:
      [
        whitewater-0, whitewater-1, whitewater-2, whitewater-3, whitewater-4, whitewater-5, whitewater-6,
        whitewater-7, whitewater-8, whitewater-9, whitewater-10, whitewater-11, whitewater-12, whitewater-13,
        whitewater-14, whitewater-15
      ]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: whitewater-guard
  namespace: default
  labels: { app: whitewater-guard }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: whitewater-guard }
subjects:
  - { kind: ServiceAccount, name: whitewater-guard, namespace: default }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: whitewater-guard
  namespace: default
  labels: { app: whitewater-guard }
spec:
  podSelector:
    matchLabels: { app: whitewater-guard }
  policyTypes: [Ingress, Egress]
  egress:
    # The members' readiness probes, DNS, and the Kubernetes API.
    - to:
        - podSelector:
            matchLabels: { app: whitewater }
    - ports: [{ port: 53, protocol: UDP }, { port: 53 }, { port: 5353, protocol: UDP }, { port: 5353 }]
    - ports: [{ port: 443 }, { port: 6443, endPort: 6445 }, { port: 8443 }, { port: 16443 }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: whitewater-guard
  namespace: default
  labels: { app: whitewater-guard }
spec:
  # A node that takes a member down often has a guard too.
  replicas: 2
  # With a bad image, the former guard stays.
  minReadySeconds: 5
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app: whitewater-guard }
  template:
    metadata:
      labels: { app: whitewater-guard, sidecar.istio.io/inject: "false", velero.io/exclude-from-backup: "true" }
    spec:
      serviceAccountName: whitewater-guard
      restartPolicy: Always
      terminationGracePeriodSeconds: 5
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      tolerations:
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: whitewater-guard } }
          matchLabelKeys: [pod-template-hash]
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: { matchLabels: { app: whitewater-guard } }
      containers:
        - name: guard
          image: whitewater:0.4.0
          imagePullPolicy: IfNotPresent
          args: [rollout-guard]
          env:
            - { name: LABEL_SELECTOR, value: "app=whitewater" }
            - { name: STATEFULSETS, value: "whitewater" }
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
