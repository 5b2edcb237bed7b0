# This account may read and fill in one Secret. Only the init container that does so gets its token, not the container
# that serves requests.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: webserver
  namespace: blockchain
  labels:
    app: webserver
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: webserver
  namespace: blockchain
  labels:
    app: webserver
rules:
  - apiGroups: [""]
    resources: ["secrets"]
    resourceNames: ["blockchain-secrets"]
    verbs: ["get", "update"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: webserver
  namespace: blockchain
  labels:
    app: webserver
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: webserver
subjects:
  - kind: ServiceAccount
    name: webserver
    namespace: blockchain
---
# Despite the file's name this is a StatefulSet, because each webserver has its own chain and wallets.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: webserver
  namespace: blockchain
  labels:
    app: webserver
    component: blockchain-node
spec:
  serviceName: webserver-headless
  replicas: 2
  selector:
    matchLabels:
      app: webserver
  template:
    metadata:
      labels:
        app: webserver
        component: blockchain-node
    spec:
      serviceAccountName: webserver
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
                    app: webserver
      initContainers:
        # Gives all webservers the same API keys. Creates those that the Secret lacks, writes them to it, and saves them
        # beside the wallets.
        - name: api-keys
          image: blockchain-node:latest
          imagePullPolicy: IfNotPresent
          command: ["blockchain", "api-keys", "--secret", "blockchain-secrets"]
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: WALLET_FILE
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: WALLET_FILE
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: webserver-wallets
              mountPath: /app/wallets
            - name: api-token
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
        # These two wait only for a limited time. A webserver also serves without miners and Redis, and finds them
        # later.
        - name: wait-for-miner
          image: blockchain-node:latest
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -c
            - |
              for attempt in $(seq 60); do
                nc -z -w 2 miner-service 2001 && exit 0
                echo "waiting for miner ($attempt of 60)"
                sleep 1
              done
              echo "miner is not there: going on without"
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
        # Redis starts sooner than a miner. If it is not there by now, waiting would only delay each webserver in turn.
        - name: wait-for-redis
          image: blockchain-node:latest
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -c
            - |
              nc -z -w 2 redis 6379 && exit 0
              echo "waiting for redis"
              sleep 1
              nc -z -w 2 redis 6379 && exit 0
              echo "redis is not there: going on without"
          resources:
            requests:
              cpu: 10m
              memory: 16Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
      containers:
        - name: blockchain-node
          image: blockchain-node:latest
          imagePullPolicy: IfNotPresent
          ports:
            - name: web
              containerPort: 8080
              protocol: TCP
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
                  key: WEBSERVER_NODE_IS_MINER
            - name: NODE_IS_WEB_SERVER
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: WEBSERVER_NODE_IS_WEB_SERVER
            - name: NODE_CONNECT_NODES
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: WEBSERVER_NODE_CONNECT_NODES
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
            - name: SERVICE_NAME
              value: "miner-headless"
            - name: SERVICE_PORT_NAME
              value: "p2p"
            # The webservers that share one address. The first one, webserver-0, keeps the wallets.
            - name: WEB_SERVICE_NAME
              value: "webserver-headless"
            - name: RL_SETTINGS_PATH
              value: "/app/Settings.toml"
            - name: OPEN_SPENDING
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: OPEN_SPENDING
                  optional: true
            - name: TRUSTED_PROXY_HOPS
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: TRUSTED_PROXY_HOPS
                  optional: true
            - name: ALLOWED_HOSTS
              valueFrom:
                configMapKeyRef:
                  name: blockchain-config
                  key: ALLOWED_HOSTS
                  optional: true
            - name: BITCOIN_API_ADMIN_KEY
              valueFrom:
                secretKeyRef:
                  name: blockchain-secrets
                  key: BITCOIN_API_ADMIN_KEY
                  optional: true
            - name: BITCOIN_API_WALLET_KEY
              valueFrom:
                secretKeyRef:
                  name: blockchain-secrets
                  key: BITCOIN_API_WALLET_KEY
                  optional: true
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
          startupProbe:
            httpGet:
              path: /api/health/live
              port: web
            periodSeconds: 1
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /api/health/live
              port: web
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /api/health/ready
              port: web
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          resources:
            requests:
              cpu: 100m
              memory: 512Mi
            limits:
              cpu: "1"
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: webserver-data
              mountPath: /app/data
            - name: webserver-wallets
              mountPath: /app/wallets
            - name: tmp
              mountPath: /tmp
            - name: witness-token
              mountPath: /var/run/secrets/kubernetes.io/serviceaccount
              readOnly: true
            - name: rate-limit-settings
              mountPath: /app/Settings.toml
              subPath: Settings.toml
              readOnly: true
      volumes:
        - name: tmp
          emptyDir: {}
        - name: witness-token
          secret:
            secretName: blockchain-witness
            optional: true
        - name: rate-limit-settings
          configMap:
            name: rate-limit-settings
        - name: api-token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
                  expirationSeconds: 3600
              - configMap:
                  name: kube-root-ca.crt
                  items:
                    - key: ca.crt
                      path: ca.crt
              - downwardAPI:
                  items:
                    - path: namespace
                      fieldRef:
                        fieldPath: metadata.namespace
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: webserver-data
      spec:
        # Uses the cluster's default StorageClass. For production, set storageClassName to one with fast disks.
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 50Gi
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: webserver-wallets
      spec:
        # Uses the cluster's default StorageClass. For production, set storageClassName to one with fast disks.
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 1Gi
