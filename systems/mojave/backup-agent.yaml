# Takes scheduled backups. `coracle up mojave --backup-to URL` applies this file, and creates the ConfigMap and the
# Secret mojave-backup-agent. The agent sees the sequencers' key, as every backup has it, but no signer's.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mojave-backup-agent
  namespace: 1sixtech
  labels: { app: mojave-backup-agent }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mojave-backup-agent
  namespace: 1sixtech
  labels: { app: mojave-backup-agent }
rules:
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list"]
  # Signers' pods must not be among these. Add names if you run more sequencers.
  - apiGroups: [""]
    resources: ["pods/exec"]
    resourceNames:
      - mojave-sequencer-deployment-0
      - mojave-sequencer-deployment-1
      - mojave-sequencer-deployment-2
      - mojave-sequencer-deployment-3
      - mojave-sequencer-deployment-4
      - mojave-sequencer-deployment-5
      - mojave-sequencer-deployment-6
      - mojave-sequencer-deployment-7
      - mojave-sequencer-deployment-8
    verbs: ["get", "create"]
  # The signers' public keys.
  - apiGroups: [""]
    resources: ["configmaps"]
    resourceNames: ["mojave-custody"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mojave-backup-agent
  namespace: 1sixtech
  labels: { app: mojave-backup-agent }
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mojave-backup-agent
subjects:
  - kind: ServiceAccount
    name: mojave-backup-agent
    namespace: 1sixtech
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mojave-backup-agent
  namespace: 1sixtech
  labels: { app: mojave-backup-agent }
spec:
  podSelector:
    matchLabels: { app: mojave-backup-agent }
  policyTypes: ["Ingress", "Egress"]
  ingress:
    - ports:
        - { port: 8080 }
  # DNS, the Kubernetes API and the bucket, which may have any port. The signers' own policy keeps the agent out.
  egress:
    - {}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mojave-backup-agent
  namespace: 1sixtech
  labels: { app: mojave-backup-agent }
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: mojave-backup-agent }
  template:
    metadata:
      labels: { app: mojave-backup-agent }
    spec:
      serviceAccountName: mojave-backup-agent
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      tolerations:
        - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 15 }
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 15 }
      containers:
        - name: agent
          image: coracle/mojave-sequencer:0.4.0
          imagePullPolicy: IfNotPresent
          args: [backups, agent]
          envFrom:
            - configMapRef: { name: mojave-backup-agent }
            - secretRef: { name: mojave-backup-agent, optional: true }
          env:
            # Where the store runs, which tells a copy of it from the original.
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - name: CLUSTER_CA
              valueFrom:
                configMapKeyRef: { name: kube-root-ca.crt, key: ca.crt, optional: true }
            - { name: BACKUP_SCRATCH, value: /scratch }
          ports:
            - { name: health, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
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
        # Holds one backup while it is checked and uploaded.
        - name: scratch
          emptyDir: {}
