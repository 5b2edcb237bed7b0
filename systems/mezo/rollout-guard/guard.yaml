# Holds a rollout while a member is down: see docs/guides/rollouts.md. `coracle up --context` applies this file. With
# kubectl, add this folder to your overlay, so that it gets the members' image.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mezo-guard
  namespace: default
  labels: { app: mezo-guard }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mezo-guard
  namespace: default
  labels: { app: mezo-guard }
rules:
  - { apiGroups: [""], resources: [pods], verbs: [list, watch] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list, watch] }
  - { apiGroups: [""], resources: [events], verbs: [create] }
  - { apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: [ethereum-0] }
  # Add the names of further validators.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [patch]
    resourceNames:
      [
        mezo-node-0, mezo-node-1, mezo-node-2, mezo-node-3, mezo-node-4, mezo-node-5, mezo-node-6, mezo-node-7,
        mezo-node-8, mezo-node-9, mezo-node-10, mezo-node-11, mezo-node-12, mezo-node-13, mezo-node-14, mezo-node-15
      ]
  - apiGroups: [""]
    resources: [pods]
    verbs: [delete]
    resourceNames:
      [
        mezo-node-0-0, mezo-node-1-0, mezo-node-2-0, mezo-node-3-0, mezo-node-4-0, mezo-node-5-0, mezo-node-6-0,
        mezo-node-7-0, mezo-node-8-0, mezo-node-9-0, mezo-node-10-0, mezo-node-11-0, mezo-node-12-0, mezo-node-13-0,
        mezo-node-14-0, mezo-node-15-0
      ]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
    resourceNames:
      [
        mezo-node-0-0, mezo-node-1-0, mezo-node-2-0, mezo-node-3-0, mezo-node-4-0, mezo-node-5-0, mezo-node-6-0,
        mezo-node-7-0, mezo-node-8-0, mezo-node-9-0, mezo-node-10-0, mezo-node-11-0, mezo-node-12-0, mezo-node-13-0,
        mezo-node-14-0, mezo-node-15-0
      ]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mezo-guard
  namespace: default
  labels: { app: mezo-guard }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: mezo-guard }
subjects:
  - { kind: ServiceAccount, name: mezo-guard, namespace: default }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mezo-guard
  namespace: default
  labels: { app: mezo-guard }
spec:
  podSelector:
    matchLabels: { app: mezo-guard }
  policyTypes: [Ingress, Egress]
  egress:
    # The members' readiness probes, DNS, and the Kubernetes API.
    - to:
        - podSelector:
            matchLabels: { app: mezo }
    - ports: [{ port: 53, protocol: UDP }, { port: 53 }, { port: 5353, protocol: UDP }, { port: 5353 }]
    - ports: [{ port: 443 }, { port: 6443, endPort: 6445 }, { port: 8443 }, { port: 16443 }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mezo-guard
  namespace: default
  labels: { app: mezo-guard }
spec:
  replicas: 1
  # With a bad image, the former guard stays.
  minReadySeconds: 5
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app: mezo-guard }
  template:
    metadata:
      labels: { app: mezo-guard, sidecar.istio.io/inject: "false", velero.io/exclude-from-backup: "true" }
    spec:
      serviceAccountName: mezo-guard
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
          labelSelector: { matchLabels: { app: mezo-guard } }
          matchLabelKeys: [pod-template-hash]
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: { matchLabels: { app: mezo-guard } }
      containers:
        - name: guard
          image: coracle/mezo:0.4.0
          imagePullPolicy: IfNotPresent
          args: [rollout-guard]
          env:
            - { name: LABEL_SELECTOR, value: "app=mezo,type in (node,ethereum)" }
            - { name: ORDERED_STATEFULSET, value: "ethereum" }
            - { name: VALIDATORS, value: "mezo-node" }
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
