# A Redis master with two replicas, each with an append-only file, and three Sentinels that replace a silent master.
# Each Redis has a Service, whose address stays when its pod is replaced. Pods learn these addresses from variables,
# because on the embedded cluster only root can give cluster DNS to programs that are not Node.js.
apiVersion: v1
kind: Namespace
metadata: { name: redis }
---
apiVersion: v1
kind: Service
metadata: { name: redis-0, namespace: redis }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: redis-0 }
  ports: [{ port: 6379 }]
---
apiVersion: v1
kind: Service
metadata: { name: redis-1, namespace: redis }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: redis-1 }
  ports: [{ port: 6379 }]
---
apiVersion: v1
kind: Service
metadata: { name: redis-2, namespace: redis }
spec:
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: redis-2 }
  ports: [{ port: 6379 }]
---
apiVersion: v1
kind: Service
metadata: { name: sentinel, namespace: redis }
spec:
  publishNotReadyAddresses: true
  selector: { app: sentinel }
  ports: [{ port: 26379 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: redis, namespace: redis }
spec:
  serviceName: redis
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: redis } }
  template:
    metadata: { labels: { app: redis } }
    spec:
      containers:
        - name: redis
          image: redis:7
          command: [sh, -c]
          args:
            - |
              self=$(printenv "REDIS_${POD_NAME##*-}_SERVICE_HOST")
              until master=$(redis-cli -h "$SENTINEL_SERVICE_HOST" -p 26379 sentinel get-master-addr-by-name main | grep -m1 '[.:]')
              do sleep 0.2; done
              [ "$master" = "$self" ] || follow="--replicaof $master 6379"
              exec redis-server --dir "$DATA_DIR" --appendonly yes --replica-announce-ip "$self" \
                --repl-diskless-sync-delay 0 --protected-mode no $follow
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: DATA_DIR, value: /data }
          ports: [{ containerPort: 6379 }]
          readinessProbe: { tcpSocket: { port: 6379 }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: sentinel, namespace: redis }
spec:
  serviceName: sentinel
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: sentinel } }
  template:
    metadata: { labels: { app: sentinel } }
    spec:
      containers:
        - name: sentinel
          image: redis:7
          command: [sh, -c]
          args:
            - |
              [ -f "$DATA_DIR/sentinel.conf" ] || printf '%s\n' >"$DATA_DIR/sentinel.conf" \
                "sentinel monitor main $REDIS_0_SERVICE_HOST 6379 2" \
                "sentinel down-after-milliseconds main 2000" \
                "sentinel failover-timeout main 5000"
              echo "sentinel announce-ip $POD_IP" >>"$DATA_DIR/sentinel.conf"
              exec redis-server "$DATA_DIR/sentinel.conf" --sentinel --port 26379
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: DATA_DIR, value: /data }
          ports: [{ containerPort: 26379 }]
          # A Sentinel can replace the master only once it knows the replicas and the other Sentinels.
          readinessProbe:
            exec: { command: [sh, -c, "redis-cli -p 26379 info sentinel | grep -q 'status=ok.*slaves=2,sentinels=3'"] }
            periodSeconds: 1
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
