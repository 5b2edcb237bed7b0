# The witness. Nodes record the height and their wallets here, so that they notice when disks are lost or old. It
# has no `data`, so applying this file again changes nothing. To start anew, delete it with the PVCs.
apiVersion: v1
kind: ConfigMap
metadata:
  name: blockchain-witness
  namespace: blockchain
  labels:
    app: blockchain
---
# The nodes mount this account's token. It gives access to that ConfigMap, and to nothing else.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: blockchain-witness
  namespace: blockchain
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: blockchain-witness
  namespace: blockchain
  annotations:
    kubernetes.io/service-account.name: blockchain-witness
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: blockchain-witness
  namespace: blockchain
rules:
  - apiGroups: [""]
    resources: ["configmaps"]
    resourceNames: ["blockchain-witness"]
    verbs: ["get", "update"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: blockchain-witness
  namespace: blockchain
subjects:
  - kind: ServiceAccount
    name: blockchain-witness
    namespace: blockchain
roleRef:
  kind: Role
  name: blockchain-witness
  apiGroup: rbac.authorization.k8s.io
---
# The pods don't use the Kubernetes API. So this account has no permissions, and no token is mounted.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: miner
  namespace: blockchain
  labels:
    app: miner
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: miner
  namespace: blockchain
  labels:
    app: miner
    component: blockchain-node
spec:
  serviceName: miner-headless
  replicas: 2
  # Parallel, because miners need not wait for each other. After an outage, any of them may have the longest chain.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: miner
  template:
    metadata:
      labels:
        app: miner
        component: blockchain-node
    spec:
      serviceAccountName: miner
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app: miner
      containers:
        - name: blockchain-node
          image: blockchain-node:latest
          imagePullPolicy: IfNotPresent
          ports:
            - name: p2p
              containerPort: 2001
              protocol: TCP
            - name: health
              containerPort: 9090
              protocol: TCP
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: NODE_IS_MINER
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: MINER_NODE_IS_MINER
            - name: NODE_IS_WEB_SERVER
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: MINER_NODE_IS_WEB_SERVER
            - name: NODE_CONNECT_NODES
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: MINER_NODE_CONNECT_NODES
            - name: BLOCKCHAIN_NETWORK
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: BLOCKCHAIN_NETWORK
            - name: SEQUENTIAL_STARTUP
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: SEQUENTIAL_STARTUP
            - name: CENTRAL_NODE
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: CENTRAL_NODE
            - name: WALLET_FILE
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: WALLET_FILE
            - name: TREE_DIR
              value: "/app/data"
            - name: WITNESS
              value: "blockchain-witness"
            - name: MINING_THREADS
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: MINING_THREADS
                  optional: true
            - name: MINING_CPU_PERCENT
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: MINING_CPU_PERCENT
                  optional: true
            # Each miner connects to all others, so the loss of one pod never divides the network.
            - name: SERVICE_NAME
              value: "miner-headless"
            - name: SERVICE_PORT_NAME
              value: "p2p"
            - name: NODE_MINING_ADDRESS
              valueFrom:
                secretKeyRef:
                  name: blockchain-secrets
                  key: MINER_ADDRESS
                  optional: true
            - name: WALLET_PASSPHRASE
              valueFrom:
                secretKeyRef:
                  name: blockchain-secrets
                  key: WALLET_PASSPHRASE
                  optional: true
          # The node opens and checks its chain before it listens. If that takes long, it answers the probes meanwhile.
          startupProbe:
            tcpSocket:
              port: 2001
            periodSeconds: 1
            failureThreshold: 300
          livenessProbe:
            tcpSocket:
              port: 2001
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # A node that repairs its chain listens to peers too.
          readinessProbe:
            httpGet:
              path: /healthz/ready
              port: health
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          resources:
            # The autoscaler's 80 % refer to this number. A mining thread alone takes about 260m, so with less than 300m
            # the miners would always look busy. Three miners and five webservers fit on two cores.
            requests:
              cpu: 400m
              memory: 512Mi
            limits:
              cpu: "2"
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: miner-data
              mountPath: /app/data
            - name: miner-wallets
              mountPath: /app/wallets
            - name: tmp
              mountPath: /tmp
            - name: witness-token
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
      volumes:
        - name: tmp
          emptyDir: {}
        - name: witness-token
          secret:
            secretName: blockchain-witness
            optional: true
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: miner-data
      spec:
        # Uses the cluster's default StorageClass. For production, set storageClassName to one with fast disks.
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 50Gi
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: miner-wallets
      spec:
        # Uses the cluster's default StorageClass. For production, set storageClassName to one with fast disks.
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 1Gi
