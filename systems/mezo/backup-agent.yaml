# The backup agent: it copies the chain and the keys to a bucket or folder. `coracle up mezo --backup-to URL`
# installs it, with a ConfigMap and a Secret of its name. See docs/guides/backups.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mezo-backup-agent
  namespace: default
  labels: { app: mezo-backup-agent }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mezo-backup-agent
  namespace: default
  labels: { app: mezo-backup-agent }
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods/exec]
    verbs: [get, create]
    resourceNames:
      [mezo-node-0-0, mezo-node-1-0, mezo-node-2-0, mezo-node-3-0, mezo-node-4-0,
       mezo-node-5-0, mezo-node-6-0, mezo-node-7-0, mezo-node-8-0, mezo-node-9-0]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
    resourceNames: [mezo-genesis-config, mezo-node-config]
  # By name, because others may share the namespace: ten validators, faucet, sidecar, and the copies that restores keep.
  # If there may be more, backups fail and name the Secret. Grant it in a Role of your own.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
    resourceNames:
      [mezo-node-0-keystore, mezo-node-0-keystore-replaced-1, mezo-node-0-keystore-replaced-2,
       mezo-node-0-keystore-replaced-3, mezo-node-0-keystore-replaced-4, mezo-node-0-keystore-replaced-5,
       mezo-node-1-keystore, mezo-node-1-keystore-replaced-1, mezo-node-1-keystore-replaced-2,
       mezo-node-1-keystore-replaced-3, mezo-node-1-keystore-replaced-4, mezo-node-1-keystore-replaced-5,
       mezo-node-2-keystore, mezo-node-2-keystore-replaced-1, mezo-node-2-keystore-replaced-2,
       mezo-node-2-keystore-replaced-3, mezo-node-2-keystore-replaced-4, mezo-node-2-keystore-replaced-5,
       mezo-node-3-keystore, mezo-node-3-keystore-replaced-1, mezo-node-3-keystore-replaced-2,
       mezo-node-3-keystore-replaced-3, mezo-node-3-keystore-replaced-4, mezo-node-3-keystore-replaced-5,
       mezo-node-4-keystore, mezo-node-4-keystore-replaced-1, mezo-node-4-keystore-replaced-2,
       mezo-node-4-keystore-replaced-3, mezo-node-4-keystore-replaced-4, mezo-node-4-keystore-replaced-5,
       mezo-node-5-keystore, mezo-node-5-keystore-replaced-1, mezo-node-5-keystore-replaced-2,
       mezo-node-5-keystore-replaced-3, mezo-node-5-keystore-replaced-4, mezo-node-5-keystore-replaced-5,
       mezo-node-6-keystore, mezo-node-6-keystore-replaced-1, mezo-node-6-keystore-replaced-2,
       mezo-node-6-keystore-replaced-3, mezo-node-6-keystore-replaced-4, mezo-node-6-keystore-replaced-5,
       mezo-node-7-keystore, mezo-node-7-keystore-replaced-1, mezo-node-7-keystore-replaced-2,
       mezo-node-7-keystore-replaced-3, mezo-node-7-keystore-replaced-4, mezo-node-7-keystore-replaced-5,
       mezo-node-8-keystore, mezo-node-8-keystore-replaced-1, mezo-node-8-keystore-replaced-2,
       mezo-node-8-keystore-replaced-3, mezo-node-8-keystore-replaced-4, mezo-node-8-keystore-replaced-5,
       mezo-node-9-keystore, mezo-node-9-keystore-replaced-1, mezo-node-9-keystore-replaced-2,
       mezo-node-9-keystore-replaced-3, mezo-node-9-keystore-replaced-4, mezo-node-9-keystore-replaced-5,
       mezo-faucet-keystore, mezo-faucet-keystore-replaced-1, mezo-faucet-keystore-replaced-2,
       mezo-faucet-keystore-replaced-3, mezo-faucet-keystore-replaced-4, mezo-faucet-keystore-replaced-5,
       ethereum-sidecar-config, ethereum-sidecar-config-restored-1, ethereum-sidecar-config-restored-2,
       ethereum-sidecar-config-restored-3, ethereum-sidecar-config-restored-4, ethereum-sidecar-config-restored-5]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mezo-backup-agent
  namespace: default
  labels: { app: mezo-backup-agent }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: mezo-backup-agent }
subjects:
  - { kind: ServiceAccount, name: mezo-backup-agent, namespace: default }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mezo-backup-agent
  namespace: default
  labels: { app: mezo-backup-agent }
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: mezo-backup-agent }
  template:
    metadata:
      labels: { app: mezo-backup-agent }
    spec:
      serviceAccountName: mezo-backup-agent
      terminationGracePeriodSeconds: 30
      # By default, a pod stays on a dead node for five minutes.
      tolerations:
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: agent
          image: coracle/mezo:0.4.0
          imagePullPolicy: IfNotPresent
          args: ["backups", "agent"]
          ports:
            - { name: health, containerPort: 8080 }
          envFrom:
            - configMapRef: { name: mezo-backup-agent }
            - secretRef: { name: mezo-backup-agent, optional: true }
          env:
            # Where the store runs, which tells a copy of it from the original.
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - name: CLUSTER_CA
              valueFrom:
                configMapKeyRef: { name: kube-root-ca.crt, key: ca.crt, optional: true }
            - { name: BACKUP_SCRATCH, value: /scratch }
          livenessProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: scratch, mountPath: /scratch }
      volumes:
        # Holds one backup, until it is checked and uploaded.
        - { name: scratch, emptyDir: {} }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mezo-backup-agent
  namespace: default
  labels: { app: mezo-backup-agent }
spec:
  podSelector:
    matchLabels: { app: mezo-backup-agent }
  policyTypes: ["Ingress", "Egress"]
  ingress:
    # Metrics and status.
    - ports:
        - { port: 8080 }
  egress:
    # The Kubernetes API, DNS and the bucket, which may have any address and port. If you know them, restrict this.
    - {}
