# The backup agent: it copies the chain and the keys to a bucket or folder. `coracle up blockchain --backup-to URL`
# installs it, with a ConfigMap and a Secret of its name. See docs/guides/backups.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: blockchain-backup-agent
  namespace: blockchain
  labels: { app: blockchain-backup-agent }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: blockchain-backup-agent
  namespace: blockchain
  labels: { app: blockchain-backup-agent }
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims]
    verbs: [list]
  # As many nodes as the autoscalers allow. With more, backups fail until you grant this for them too.
  - apiGroups: [""]
    resources: [pods/exec]
    verbs: [get, create]
    resourceNames:
      [miner-0, miner-1, miner-2, miner-3, miner-4,
       webserver-0, webserver-1, webserver-2, webserver-3, webserver-4,
       webserver-5, webserver-6, webserver-7, webserver-8, webserver-9]
  # For WALLET_PASSPHRASE.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
    resourceNames: [blockchain-secrets]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: blockchain-backup-agent
  namespace: blockchain
  labels: { app: blockchain-backup-agent }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: blockchain-backup-agent }
subjects:
  - { kind: ServiceAccount, name: blockchain-backup-agent, namespace: blockchain }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: blockchain-backup-agent
  namespace: blockchain
  labels: { app: blockchain-backup-agent }
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: blockchain-backup-agent }
  template:
    metadata:
      labels: { app: blockchain-backup-agent }
    spec:
      serviceAccountName: blockchain-backup-agent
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
          image: blockchain-node:latest
          imagePullPolicy: IfNotPresent
          args: ["backups", "agent"]
          ports:
            - { name: health, containerPort: 8080 }
          envFrom:
            - configMapRef: { name: blockchain-backup-agent }
            - secretRef: { name: blockchain-backup-agent, optional: true }
          env:
            # Where the store runs, which tells a copy of it from the original.
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - name: CLUSTER_CA
              valueFrom:
                configMapKeyRef: { name: kube-root-ca.crt, key: ca.crt, optional: true }
            - { name: BACKUP_SCRATCH, value: /scratch }
            - { name: TMPDIR, value: /scratch }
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
        # Holds a backup, and the database in which its blocks are validated.
        - { name: scratch, emptyDir: {} }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: blockchain-backup-agent
  namespace: blockchain
  labels: { app: blockchain-backup-agent }
spec:
  podSelector:
    matchLabels: { app: blockchain-backup-agent }
  policyTypes: ["Ingress", "Egress"]
  ingress:
    # Metrics and status.
    - ports:
        - { port: 8080 }
  egress:
    # The Kubernetes API, DNS and the bucket, which may have any address and port. If you know them, restrict this.
    - {}
