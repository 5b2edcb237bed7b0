# Three servers of NATS with JetStream. They listen on 0.0.0.0, as NATS does by default.
apiVersion: v1
kind: Namespace
metadata: { name: nats }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: nats-config, namespace: nats }
data:
  nats.conf: |
    server_name: $POD_NAME
    port: 4222
    http_port: 8222
    pid_file: "/var/run/nats/nats.pid"
    jetstream { store_dir: /data, max_file_store: 1G }
    cluster {
      name: nats
      port: 6222
      no_advertise: true
      routes: [ "nats://nats-0.nats-headless:6222", "nats://nats-1.nats-headless:6222", "nats://nats-2.nats-headless:6222" ]
    }
---
apiVersion: v1
kind: Service
metadata: { name: nats-headless, namespace: nats }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: nats }
  ports: [{ name: nats, port: 4222 }, { name: cluster, port: 6222 }]
---
apiVersion: v1
kind: Service
metadata: { name: nats, namespace: nats }
spec:
  selector: { app: nats }
  ports: [{ name: nats, port: 4222, targetPort: nats }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: nats, namespace: nats }
spec:
  serviceName: nats-headless
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: nats } }
  template:
    metadata: { labels: { app: nats } }
    spec:
      containers:
        - name: nats
          image: nats:2.10-alpine
          args: [--config, /etc/nats-config/nats.conf]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          ports: [{ name: nats, containerPort: 4222 }, { name: cluster, containerPort: 6222 }, { name: monitor, containerPort: 8222 }]
          readinessProbe: { httpGet: { path: "/healthz?js-server-only=true", port: monitor }, periodSeconds: 2 }
          volumeMounts:
            - { name: config, mountPath: /etc/nats-config }
            - { name: pid, mountPath: /var/run/nats }
            - { name: data, mountPath: /data }
      volumes: [{ name: config, configMap: { name: nats-config } }, { name: pid, emptyDir: {} }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
