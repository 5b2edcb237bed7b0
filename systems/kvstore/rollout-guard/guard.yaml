# Holds a rollout while a member is down: see docs/guides/rollouts.md. `coracle up --context` applies this file. With
# kubectl, add this folder to your overlay, so that it gets the members' image.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kvstore-guard
  namespace: kvstore
  labels: { app: kvstore-guard }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kvstore-guard
  namespace: kvstore
  labels: { app: kvstore-guard }
rules:
  - { apiGroups: [""], resources: [pods], verbs: [list, watch] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list, watch] }
  - { apiGroups: [""], resources: [events], verbs: [create] }
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get]
    resourceNames: [kvstore-leader]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
    resourceNames: [kvstore-config]
  - apiGroups: [apps]
    resources: [statefulsets, statefulsets/status]
    verbs: [patch]
    resourceNames:
      [
        kvstore, kvstore-shard-1, kvstore-shard-2, kvstore-shard-3, kvstore-shard-4, kvstore-shard-5, kvstore-shard-6,
        kvstore-shard-7, kvstore-shard-8, kvstore-shard-9, kvstore-shard-10, kvstore-shard-11, kvstore-shard-12,
        kvstore-shard-13, kvstore-shard-14, kvstore-shard-15, kvstore-shard-16, kvstore-shard-17, kvstore-shard-18,
        kvstore-shard-19, kvstore-shard-20, kvstore-shard-21, kvstore-shard-22, kvstore-shard-23, kvstore-shard-24,
        kvstore-shard-25, kvstore-shard-26, kvstore-shard-27, kvstore-shard-28, kvstore-shard-29, kvstore-shard-30,
        kvstore-shard-31
      ]
  # Shards' pods can have hundreds of names. The chart lists them, for a namespace that the store shares.
  - apiGroups: [""]
    resources: [pods]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kvstore-guard
  namespace: kvstore
  labels: { app: kvstore-guard }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: kvstore-guard }
subjects:
  - { kind: ServiceAccount, name: kvstore-guard, namespace: kvstore }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kvstore-guard
  namespace: kvstore
  labels: { app: kvstore-guard }
spec:
  podSelector:
    matchLabels: { app: kvstore-guard }
  policyTypes: [Ingress, Egress]
  egress:
    # The members' readiness probes, DNS, and the Kubernetes API.
    - to:
        - podSelector:
            matchLabels: { app: kvstore }
    - ports: [{ port: 53, protocol: UDP }, { port: 53 }, { port: 5353, protocol: UDP }, { port: 5353 }]
    - ports: [{ port: 443 }, { port: 6443, endPort: 6445 }, { port: 8443 }, { port: 16443 }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kvstore-guard
  namespace: kvstore
  labels: { app: kvstore-guard }
spec:
  # A node that takes a member down often has a guard too.
  replicas: 2
  # With a bad image, the former guard stays.
  minReadySeconds: 5
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app: kvstore-guard }
  template:
    metadata:
      labels: { app: kvstore-guard, sidecar.istio.io/inject: "false" }
    spec:
      serviceAccountName: kvstore-guard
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
          labelSelector: { matchLabels: { app: kvstore-guard } }
          matchLabelKeys: [pod-template-hash]
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: { matchLabels: { app: kvstore-guard } }
      containers:
        - name: guard
          image: coracle/kvstore:0.4.0
          imagePullPolicy: IfNotPresent
          args: [rollout-guard]
          env:
            - { name: LABEL_SELECTOR, value: "app=kvstore" }
            - { name: SHARDS_CONFIG_MAP, value: "kvstore-config" }
            - { name: SHARDS_LEASE, value: "kvstore-leader" }
            - { name: STATEFULSETS, value: "kvstore" }
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
