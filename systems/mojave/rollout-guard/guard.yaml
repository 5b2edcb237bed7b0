# Holds a rollout while a member is down: see docs/guides/rollouts.md. `coracle up --context` applies this file. With
# kubectl, add this folder to your overlay, so that it gets the members' image.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mojave-guard
  namespace: 1sixtech
  labels: { app: mojave-guard }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mojave-guard
  namespace: 1sixtech
  labels: { app: mojave-guard }
rules:
  - { apiGroups: [""], resources: [pods], verbs: [list, watch] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [list, watch] }
  - { apiGroups: [""], resources: [events], verbs: [create] }
  - { apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: [bitcoin-0] }
  - apiGroups: [apps]
    resources: [statefulsets, statefulsets/status]
    verbs: [patch]
    resourceNames: [mojave-sequencer-deployment]
  - apiGroups: [""]
    resources: [pods]
    verbs: [delete]
    resourceNames:
      [
        mojave-sequencer-deployment-0, mojave-sequencer-deployment-1, mojave-sequencer-deployment-2,
        mojave-sequencer-deployment-3, mojave-sequencer-deployment-4, mojave-sequencer-deployment-5,
        mojave-sequencer-deployment-6, mojave-sequencer-deployment-7, mojave-sequencer-deployment-8
      ]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mojave-guard
  namespace: 1sixtech
  labels: { app: mojave-guard }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: mojave-guard }
subjects:
  - { kind: ServiceAccount, name: mojave-guard, namespace: 1sixtech }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mojave-guard
  namespace: 1sixtech
  labels: { app: mojave-guard }
spec:
  podSelector:
    matchLabels: { app: mojave-guard }
  policyTypes: [Ingress, Egress]
  egress:
    # The members' readiness probes, DNS, and the Kubernetes API.
    - to:
        - podSelector:
            matchLabels: { app: mojave-sequencer }
    - ports: [{ port: 53, protocol: UDP }, { port: 53 }, { port: 5353, protocol: UDP }, { port: 5353 }]
    - ports: [{ port: 443 }, { port: 6443, endPort: 6445 }, { port: 8443 }, { port: 16443 }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mojave-guard
  namespace: 1sixtech
  labels: { app: mojave-guard }
spec:
  # A node that takes a member down often has a guard too.
  replicas: 2
  # With a bad image, the former guard stays.
  minReadySeconds: 5
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app: mojave-guard }
  template:
    metadata:
      labels: { app: mojave-guard, sidecar.istio.io/inject: "false", velero.io/exclude-from-backup: "true" }
    spec:
      serviceAccountName: mojave-guard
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
          labelSelector: { matchLabels: { app: mojave-guard } }
          matchLabelKeys: [pod-template-hash]
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: { matchLabels: { app: mojave-guard } }
      containers:
        - name: guard
          image: coracle/mojave-sequencer:0.4.0
          imagePullPolicy: IfNotPresent
          args: [rollout-guard]
          env:
            - { name: LABEL_SELECTOR, value: "app in (mojave-sequencer,bitcoin)" }
            - { name: ORDERED_STATEFULSET, value: "bitcoin" }
            - { name: STATEFULSETS, value: "mojave-sequencer-deployment" }
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
